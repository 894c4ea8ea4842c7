# SPDX-License-Identifier: BSD-2-Clause
"""Reads keys.toml, and words the entry of a key in Markdown. README.md explains the fields."""
import dataclasses
import json
import pathlib
import re
import tomllib
from collections.abc import Iterator
from typing import Any

Shape = dict[str, Any]

SOURCE = tomllib.loads(pathlib.Path(__file__).with_name("keys.toml").read_text(encoding="utf-8"))
INTRODUCTION: str = SOURCE.pop("introduction")
FORMS: dict[str, Shape] = SOURCE.pop("forms")
OBJECTS: dict[str, dict[str, Any]] = SOURCE

# The fields of a shape that go into the schema as they are, and the others.
KEYWORDS = ("type", "minimum", "maximum", "minLength", "maxLength", "pattern", "minItems", "maxItems", "items", "additionalItems", "anyOf",
            "required", "propertyNames", "additionalProperties")
OWN_FIELDS = ("form", "object", "values", "bounds", "noun")
NOUNS = {"integer": "whole number", "string": "string", "boolean": "`true` or `false`"}
LINK = re.compile(r"\[([^\]]+)\]\(([^)#]*)[^)]*\)")


@dataclasses.dataclass(frozen=True)
class Key:
    owner: str
    name: str
    shape: Shape
    text: str
    is_required: bool = False
    default: Any = None
    absent: str = ""
    applies: str = ""
    types: list[str] | None = None
    tolerated: Shape | None = None
    label: str = ""
    cluster: str = ""
    library: str = ""

    @property
    def heading(self) -> str:
        return f"{self.owner}: {self.name}"

    def __str__(self) -> str:
        return f"{self.owner}.{self.name}"


def shape_of(fields: dict[str, Any]) -> Shape:
    """The fields that describe the value, with those of its form or of the key that it is like."""
    shape = {name: value for name, value in fields.items() if name in KEYWORDS + OWN_FIELDS}
    if "like" in fields:
        owner, name = fields["like"].split(".")
        return shape_of(OBJECTS[owner]["keys"][name]) | shape
    if "form" in shape:
        form = FORMS[shape["form"]]
        shape = shape_of(form) | {"noun": link(form["noun"], form["noun"])} | shape
    if isinstance(shape.get("items"), dict):
        shape["items"] = shape_of(shape["items"])
    if "anyOf" in shape:
        shape["anyOf"] = [shape_of(choice) for choice in shape["anyOf"]]
    return shape


def keys_of(owner: str) -> list[Key]:
    """A field that neither a shape nor a key has raises TypeError."""
    keys = []
    for name, fields in OBJECTS[owner]["keys"].items():
        others = {field: value for field, value in fields.items() if field not in (*KEYWORDS, *OWN_FIELDS, "like")}
        keys.append(Key(owner, name, shape_of(fields), **others))
    return keys


def link(text: str, heading: str) -> str:
    anchor = re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")
    return f"[{text}](#{anchor})"


def without_links(text: str) -> str:
    """A link to another page leaves that page's name."""
    return LINK.sub(lambda found: f"{found[1]} ({found[2]})" if found[2] else found[1], text)


def literal(value: Any) -> str:
    return f"`{json.dumps(value)}`"


def one_of(words: list[str]) -> str:
    *first, last = dict.fromkeys(words)
    return f"{', '.join(first)} or {last}" if first else last


def parts(shape: Shape) -> Iterator[Shape]:
    """The shape, its choices, and the shape of its entries."""
    yield shape
    for choice in shape.get("anyOf", ()):
        yield from parts(choice)
    if isinstance(shape.get("items"), dict):
        yield from parts(shape["items"])


def plural(shape: Shape) -> str:
    if "object" in shape:
        return link(f"{shape['object']}s", OBJECTS[shape["object"]]["heading"])
    if "form" in shape:
        return link(FORMS[shape["form"]]["plural"], FORMS[shape["form"]]["noun"])
    return f"{noun(shape)}s"


def noun(shape: Shape) -> str:
    if "noun" in shape:
        return shape["noun"]
    if "anyOf" in shape:
        return ", or ".join(dict.fromkeys(noun(choice) for choice in shape["anyOf"]))
    if "object" in shape:
        heading = OBJECTS[shape["object"]]["heading"]
        return f"object ({link(heading.lower(), heading)})"
    if "values" in shape:
        return "string"
    if shape["type"] == "array":
        return f"list of {plural(shape['items'])}"
    return NOUNS[shape["type"]]


def span(shape: Shape, least: str, most: str) -> str:
    return f"{shape[least]:,} to {shape[most]:,}" if least in shape else f"up to {shape[most]:,}"


def ranges(shape: Shape) -> Iterator[str]:
    """Of the shape itself, without its parts."""
    if "maximum" in shape:
        yield span(shape, "minimum", "maximum")
    if "maxLength" in shape:
        yield span(shape, "minLength", "maxLength") + " characters"
    if "maxItems" in shape:
        entries = f"{shape['items']['object']}s" if "object" in shape["items"] else "entries"
        yield f"{span(shape, 'minItems', 'maxItems')} {entries}"
    elif "minItems" in shape:
        yield f"{shape['minItems']} or more entries"
    for bound in shape.get("bounds", ()):
        stated = f"`{bound['least']}` to `{bound['most']}`"
        yield f"{stated} for {bound['of']}" if "of" in bound else stated


def default(key: Key) -> str:
    if key.is_required:
        return "None. The key is required."
    if key.default is None:
        return key.absent
    return f"{literal(key.default)}. {key.absent}" if key.absent else literal(key.default)


def facts(key: Key) -> dict[str, list[str]]:
    """The lines of an entry by their titles, without the titles that have none."""
    shapes = list(parts(key.shape))
    with_bounds_last = sorted(shapes, key=lambda shape: "bounds" in shape)
    types = "checks of the type " + one_of([f"`{name}`" for name in key.types]) if key.types else ""
    label = f"the label `fairlead.{key.label}`" if key.label else ""
    lines = {
        "Type": [noun(key.shape)],
        "Values": [f"{literal(word)}: {meaning}" for shape in shapes for word, meaning in shape.get("values", {}).items()],
        "Range": list(dict.fromkeys(stated for shape in with_bounds_last for stated in ranges(shape))),
        "Default": [default(key)],
        "Applies to": [key.applies or types],
        "In a cluster": [", ".join(filter(None, (label, key.cluster)))],
        "In the library": [key.library],
    }
    return {title: found for title, found in lines.items() if any(found)}
