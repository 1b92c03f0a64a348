// SPDX-License-Identifier: Apache-2.0
// The jq text that goes in front of every program.
//
// With both versions, pick, walk, limit and |= behave as in 1.7, gsub finds all matches in the original text, and @uri leaves !*'()
// unescaped. Both have abs, scan/2, debug/1, leaf_paths, recurse_down and scalars_or_empty.
//
// These differences remain:
// - `if` without `else`, `.a.[]`, `{$name: 1}` and keywords as variable names are syntax errors in 1.6.
// - In 1.6, `try` and `?` can catch later errors, and keep `first` and `limit` from stopping.
// - In 1.6, a global regular expression that can match the empty string can fail a record with non-ASCII text.
// - `error(null)` drops the record in 1.6, and fails it in 1.7.
// - Unusual operands give different results, such as a fractional array index, `"a" * 0`, NUL in `contains` or overlapping matches in
//   `indices`.
#pragma once

#include <string>
#include <string_view>

namespace sluice::jq_worker {

// Disables the builtins that reach outside the record, and defines those that differ between libjq 1.6 and 1.7.
// With `metadata`, it binds $key, $headers, $timestamp and $topic.
// The text has no newline, so errors give the program's own line numbers. A program that follows it cannot use import or include.
[[nodiscard]] std::string prelude(std::string_view program, bool metadata);

}  // namespace sluice::jq_worker
