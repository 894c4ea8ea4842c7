# SPDX-License-Identifier: BSD-2-Clause
"""The balancer's commands, as a program's help tells them. A new command joins the tests that read this by itself."""
import collections
import functools
import re
import subprocess

# options: {"--limit": "uint"}, with "" for one without a value. examples: without the program's name.
Command = collections.namedtuple("Command", "name arguments alias options examples")
SECTIONS = ("Look at the balancer", "Change it", "Find a fault")


def help_of(program, *words):
    return subprocess.run([program, *words, "--help"], text=True, check=True, stdout=subprocess.PIPE, timeout=30).stdout


def options_in(text):
    return dict(re.findall(r"(?m)^  (?:-\w, |    )(--[\w-]+) (\S*)  ", text))


def listed_in(text, title):
    """The names of a section's commands."""
    return re.findall(r"(?m)^  ([a-z]+(?: [a-z]+)?)  ", text.split(f"\n{title}:\n")[1].split("\n\n")[0])


def read_command(program, name):
    text = help_of(program, *name.split())
    arguments = re.match(rf"Usage:  \S+ {name} \[OPTIONS\] ?(.*)", text)[1]
    alias = re.search(r"(?m)^Alias:  \S+ (.*)", text)
    return Command(name, arguments, alias and alias[1], options_in(text), re.findall(r"(?m)^  \$ \S+ (.*)", text))


@functools.cache
def balancer_commands(program):
    """{name: Command}, in the help's order."""
    text = help_of(program)
    return {name: read_command(program, name) for title in SECTIONS for name in listed_in(text, title)}
