// SPDX-License-Identifier: Apache-2.0
// References to Connect's config providers, and their way into a definition.
#pragma once

#include <expected>
#include <functional>
#include <set>

#include "runtime/modules/connect/translation/connector_class.hpp"

namespace sluice::connect {

// Returns the value of one of Sluice's references, or why it cannot be read.
using ResolveReference = std::function<std::expected<std::string, std::string>(const std::string& reference)>;

class Providers {
 public:
  // `worker` may declare providers under any name. Without a declaration, the names env, file, dir and directory are known.
  explicit Providers(const Properties& worker) : worker_(worker) {}

  // Replaces each reference with a token: see has_reference(). Returns the values, and records their problems in `problems` by key.
  [[nodiscard]] Properties mark(const Properties& values, Properties& problems);
  // Replaces the tokens of a marked value with what they refer to.
  [[nodiscard]] std::expected<std::string, std::string> resolved(std::string_view marked, const ResolveReference& resolve) const;
  // Replaces the tokens in every string with Sluice's references, and escapes text that would read as one.
  void write_references(boost::json::value& value);
  // Whether write_references() has met every token of a marked value.
  [[nodiscard]] bool is_written(std::string_view marked) const;

 private:
  [[nodiscard]] std::string mark_text(std::string_view text, std::string& problem);
  [[nodiscard]] std::string reference_for(std::string_view provider, std::string_view rest, std::string& problem) const;

  const Properties& worker_;
  std::map<std::string, std::string, std::less<>> references_;  // by token
  std::set<std::string, std::less<>> written_;
};

// Whether the text has a shell variable such as ${DB_PASSWORD}, which Connect does not expand.
[[nodiscard]] bool has_shell_variable(std::string_view text);

}  // namespace sluice::connect
