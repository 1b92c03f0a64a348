// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <gmock/gmock.h>

#include <algorithm>

#include "runtime/modules/registry/schemas/schemas.hpp"

namespace sluice::registry::schemas::test {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// Backticks stand for double quotes.
inline std::string requote(std::string text) {
  std::ranges::replace(text, '`', '"');
  return text;
}

struct Parser {
  Type type;
  std::vector<Dependency> dependencies{};
  bool normalize = false;
  Origin origin = Origin::submitted;

  [[nodiscard]] auto attempt(const std::string& text) const {
    std::vector<Dependency> quoted = dependencies;
    for (Dependency& dependency : quoted) dependency.text = requote(dependency.text);
    return parse(type, requote(text), quoted, normalize, origin);
  }

  // Also checks that the stored text gives the same schema.
  std::shared_ptr<const Schema> operator()(const std::string& text) const {
    const auto schema = attempt(text);
    if (!schema) throw std::runtime_error(schema.error().message());
    const auto again = Parser{type, dependencies, false, Origin::stored}.attempt((*schema)->text());
    EXPECT_TRUE(again && (*again)->text() == (*schema)->text() && (*again)->identity() == (*schema)->identity());
    return *schema;
  }

  [[nodiscard]] std::string error(const std::string& text) const {
    const auto schema = attempt(text);
    return schema ? "accepted" : schema.error().message();
  }
};

// `reason` is a part of the first objection, or empty if the change is backward compatible.
struct Change {
  std::string before;
  std::string after;
  std::string reason{};
};

inline void expect_changes(const Parser& parser, const std::vector<Change>& changes, const std::string& head = "",
                           const std::string& tail = "") {
  const auto read = [&](const std::string& text) { return parser(std::string(head).append(text).append(tail)); };
  for (const Change& change : changes) {
    SCOPED_TRACE(change.before + " -> " + change.after);
    const std::vector<std::string> reasons = read(change.after)->cannot_read(*read(change.before));
    EXPECT_EQ(reasons.empty(), change.reason.empty()) << ::testing::PrintToString(reasons);
    EXPECT_THAT(reasons.empty() ? "" : reasons.front(), HasSubstr(change.reason));
    EXPECT_THAT(read(change.after)->cannot_read(*read(change.after)), IsEmpty());
  }
}

}  // namespace sluice::registry::schemas::test
