// SPDX-License-Identifier: Apache-2.0
// The settings and commands that a message names. Callers act on these names, and never on the words around them (ADR 0101).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "runtime/base/schema.hpp"

namespace sluice {

// Returns each name once, in order, and without `plugin_config.`. A name is `name`, `name = value`, or a word that contains `_` or `.`.
// Quoted identifiers in SQL are not names. The views point into `message`.
[[nodiscard]] std::vector<std::string_view> advised_names(std::string_view message);

// Whether the message quotes a command that starts with these words, such as "sluice connector".
[[nodiscard]] bool advises_command(std::string_view message, std::string_view command);

// Returns the dotted path of the setting that a name refers to, or an empty string.
[[nodiscard]] std::string advised_setting(const config::Schema& settings, std::string_view name);

// Appends the sentence, unless the message has it already.
void add_advice(std::string& message, std::string_view sentence);

}  // namespace sluice
