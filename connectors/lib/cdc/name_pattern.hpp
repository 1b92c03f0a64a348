// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace sluice::cdc {

// A dotted SQL name such as `sales."Order items"` or `*.audit_*`. Outside double quotes, `*` and `?` are wildcards and ASCII letters are
// folded to lower case.
class NamePattern {
 public:
  // kMysql quotes with backticks and keeps the case.
  enum class Syntax : std::uint8_t { kStandard, kMysql };

  // Nothing if a part is empty or a quote is not closed.
  [[nodiscard]] static std::optional<NamePattern> parse(std::string_view text, Syntax syntax = Syntax::kStandard);

  [[nodiscard]] std::size_t size() const { return globs_.size(); }
  [[nodiscard]] bool has_wildcard() const { return has_wildcard_; }
  // One part as a name, for a pattern without wildcards.
  [[nodiscard]] std::string part(std::size_t index) const;
  // Compares from the last part, so a pattern without a schema matches in every schema.
  [[nodiscard]] bool matches(std::initializer_list<std::string_view> name) const;

 private:
  std::vector<std::string> globs_;
  bool has_wildcard_ = false;
};

}  // namespace sluice::cdc
