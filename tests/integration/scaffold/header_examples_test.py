# SPDX-License-Identifier: Apache-2.0
"""The examples in the comments of the SDK's headers compile, and a wrong binding gets a message that names the mistake.

Usage: header_examples_test.py BUILD
"""
import re
import subprocess
import unittest
from pathlib import Path

from tests.support.command_line import SOURCE, main

INCLUDE = Path(SOURCE) / "sdk/include"
# The code around the blocks of each header's example, which replace the @ signs.
SURROUNDINGS = {
    "binding.hpp": "@",
    "binding_types.hpp": "enum class Mode { kRaw, kNdjson };\n@",
    "connector/codes.hpp": "}\n@\nnamespace {",  # its macro needs the global namespace
    "connector/resource_check.hpp": "struct Config;\ndouble free_bytes(const Config&, sluice::Context&);\nstruct Acme {\n@};",
    "http_settings.hpp": "@\nvoid open(const AcmeConfig& config, sluice::Context& context) {\n@}",
    "json_document.hpp": "void bind(std::string_view, std::string_view);\nvoid write(const sluice::Record& record) {\n@}",
    "json_writer.hpp": "void write(std::string_view id) {\n@}",
    "line_decoder.hpp": "void use(std::string_view);\nvoid read(sluice::LineDecoder& decoder, std::string_view chunk) {\n@}",
    "record_shape.hpp": "struct Holder { sluice::RecordShape records; } holder{\n@};",
    "settings/times.hpp": "struct Settings { sluice::DateTimeSetting since; };\nvoid bind(sluice::Binding<Settings>& b) {\n@}",
}
# Their indented comments are tables or outlines.
NOT_CODE = {"outcome_class.hpp", "plugin.hpp", "connector/action.hpp", "mirror/table_target.hpp"}
MISTAKES = {
    'b.required("n", &Config::number, "Text.");': "needs a range: required",
    'b.optional("n", &Config::number, 1, "Text.");': "needs a range: optional",
    'b.optional("n", &Config::maybe, std::nullopt, {.min = 1, .max = 9}, "Text.");': "unsupported type of a setting",
    'b.required("n", &Config::ratio, "Text.");': "unsupported type of a setting",
}


def examples_of(header):
    return [re.sub(r"(?m)^ *//", "", block) for block in re.findall(r"(?:^ *//   .*\n)+", header.read_text(), re.MULTILINE)]


def compile_errors(code):
    done = subprocess.run(["clang++-19", "-std=c++20", "-fsyntax-only", f"-I{INCLUDE}", "-xc++", "-"], input=code, capture_output=True,
                          text=True, timeout=300, check=False)
    return done.stderr if done.returncode else ""


class HeaderExamples(unittest.TestCase):
    def test_every_example_compiles(self):
        examples = {str(path.relative_to(INCLUDE / "sluice")): examples_of(path) for path in INCLUDE.rglob("*.hpp")}
        self.assertEqual({name for name, blocks in examples.items() if blocks} - NOT_CODE, set(SURROUNDINGS))
        code = "".join(f"#include <sluice/{name}>\n" for name in ("context.hpp", "record.hpp", *SURROUNDINGS))
        for number, (name, surroundings) in enumerate(SURROUNDINGS.items()):
            parts = zip(surroundings.split("@"), [*examples[name], ""], strict=True)
            code += f"namespace example{number} {{\n{''.join(text + block for text, block in parts)}\n}}\n"
        self.assertEqual(compile_errors(code), "")

    def test_a_wrong_binding_is_explained(self):
        for line, message in MISTAKES.items():
            errors = compile_errors("#include <optional>\n#include <sluice/binding.hpp>\n"
                                    "struct Config { int number; std::optional<int> maybe; float ratio; };\n"
                                    f"void bind(sluice::Binding<Config>& b) {{ {line} }}")
            self.assertIn(message, errors.partition("error:")[2].partition("\n")[0], errors)


if __name__ == "__main__":
    main()
