// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>
#include <string_view>

#include <sluice/context.hpp>

#include "connectors/lib/sql/record_decoder.hpp"

namespace sluice::sql {

// True for PostgreSQL's output format of bytea, such as \x00ff.
[[nodiscard]] bool is_bytea_text(std::string_view text);

// Warns when a binary column gets base64, which is how JSON carries bytes. A sink cannot decode it, because ordinary text can be valid
// base64 too.
class Base64Warning {
 public:
  Base64Warning(const Context& context, std::string_view code) : context_(context), code_(code) {}

  // `field` goes to a binary column of `table`.
  void check(std::string_view table, const Field& field);

 private:
  const Context& context_;
  std::string code_;
  std::set<std::string> shown_;
};

}  // namespace sluice::sql
