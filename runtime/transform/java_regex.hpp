// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <re2/re2.h>

namespace sluice::transform {

// Rewrites the named groups of a Java regular expression. Empty for syntax that RE2 accepts with another meaning.
[[nodiscard]] std::optional<std::string> in_re2_syntax(std::string_view java);

// The error is the rest of a sentence about the setting, such as "is not supported: ...".
[[nodiscard]] std::expected<std::shared_ptr<const RE2>, std::string> compile_java_regex(std::string_view java);

}  // namespace sluice::transform
