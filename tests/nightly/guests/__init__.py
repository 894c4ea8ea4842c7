# SPDX-License-Identifier: BSD-2-Clause
"""
What tests/nightly/machines is made of.

    system.py   builds the .deb files and the guests' root file system
    guest.py    a Debian under qemu: its hardware, its power, its commands
    stage.py    what a group of scenes works with: guests, the manual's pages, waits, verdicts
    scenes/     one file for each group
"""
