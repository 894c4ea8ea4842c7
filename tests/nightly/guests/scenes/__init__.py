# SPDX-License-Identifier: BSD-2-Clause
"""Each module is a group of scenes. It has play(stage), and GUESTS: the most guests that it runs at once."""
