// SPDX-License-Identifier: Apache-2.0
// The jq text that goes in front of every program.
//
// With both versions, pick, walk, limit and |= behave as in 1.7, gsub finds all matches in the original text, and @uri leaves !*'()
// unescaped. Both have abs, scan/2, debug/1, leaf_paths, recurse_down and scalars_or_empty.
#pragma once

#include <string>
#include <string_view>

namespace sluice::jq_worker {

// Disables the builtins that reach outside the record, and defines those that differ between libjq 1.6 and 1.7.
// With `metadata`, it binds $key, $headers, $timestamp and $topic.
// The text has no newline, so errors give the program's own line numbers. A program that follows it cannot use import or include.
[[nodiscard]] std::string prelude(std::string_view program, bool metadata);

}  // namespace sluice::jq_worker
