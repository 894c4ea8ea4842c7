#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-2-Clause
"""Prints the mesh file's JSON Schema, made of keys.toml."""
import json

from mesh_keys import KEYWORDS, OBJECTS, Key, Shape, facts, keys_of, without_links

HELP_TITLES = ("Values", "Range", "Default", "Applies to")


def constraints(shape: Shape) -> Shape:
    schema = {name: value for name, value in shape.items() if name in KEYWORDS}
    if "values" in shape:
        schema["enum"] = list(shape["values"])
    if "object" in shape:  # draft 7 ignores all that stands beside a $ref
        schema["allOf"] = [{"$ref": f"#/definitions/{shape['object']}"}]
    if "anyOf" in shape:
        schema["anyOf"] = [constraints(choice) for choice in shape["anyOf"]]
    if isinstance(shape.get("items"), dict):
        schema["items"] = constraints(shape["items"])
    return schema


def plain(markdown: str) -> str:
    return without_links(" ".join(markdown.split())).replace("`", "")


def description(key: Key) -> str:
    paragraphs = [plain(key.text)]
    for title, lines in facts(key).items():
        if title in HELP_TITLES:
            separator = "\n" if len(lines) > 1 else " "
            paragraphs.append(separator.join([f"{title}:", *map(plain, lines)]))
    return "\n\n".join(paragraphs)


def of_key(key: Key) -> Shape:
    schema = constraints(key.shape)
    if key.tolerated:
        schema = {"anyOf": [schema, key.tolerated]}
    if key.default is not None:
        schema["default"] = key.default
    return {"description": description(key), **schema}


def of_object(name: str) -> Shape:
    keys = keys_of(name)
    schema = {
        "type": "object",
        "additionalProperties": False,
        "required": [key.name for key in keys if key.is_required],
        "properties": {key.name: of_key(key) for key in keys},
        "dependencies": {key.name: {"properties": {"type": {"enum": key.types}}} for key in keys if key.types},
    }
    return {name: value for name, value in schema.items() if value not in ([], {})}


def schema() -> Shape:
    return {
        "$schema": "http://json-schema.org/draft-07/schema#",
        "title": "Fairlead's mesh file",
        "description": "See fairlead-mesh.json(5). The pages that the descriptions name are in /usr/share/doc/fairlead/docs.",
        "allowComments": True,
        "allowTrailingCommas": True,
        **of_object("file"),
        "definitions": {name: of_object(name) for name in OBJECTS if name != "file"},
    }


if __name__ == "__main__":
    print(json.dumps(schema(), indent=2))
