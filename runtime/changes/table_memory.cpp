// SPDX-License-Identifier: Apache-2.0
#include "runtime/changes/table_memory.hpp"

#include "runtime/changes/json_fields.hpp"

namespace sluice::changes {

std::string TableMemory::encode() const {
  boost::json::array unlisted;
  for (const auto& [source, tables] : never_listed)
    unlisted.push_back(boost::json::object{{"source", source}, {"tables", boost::json::array(tables.begin(), tables.end())}});
  boost::json::array requested;
  for (const auto& [source, tables] : requests) {
    for (const auto& [table, made] : tables) {
      requested.push_back(boost::json::object{{"source", source},
                                              {"table", table},
                                              {"cause", made.cause},
                                              {"count", made.count},
                                              {"failures", made.failures},
                                              {"last_at", made.last_at.count()}});
    }
  }
  return boost::json::serialize(
      boost::json::object{{"inherited", is_inherited}, {"never_listed", std::move(unlisted)}, {"requests", std::move(requested)}});
}

TableMemory TableMemory::decode(std::string_view text) {
  const boost::json::value stored = parse_or_null(text);
  TableMemory memory{.is_inherited = field_of(stored, "inherited") != false};
  for (const boost::json::value& item : items_of(stored, "never_listed")) {
    std::set<std::string>& tables = memory.never_listed[text_of(item, "source")];
    for (const boost::json::value& table : items_of(item, "tables")) tables.insert(text_of(table));
  }
  for (const boost::json::value& item : items_of(stored, "requests")) {
    memory.requests[text_of(item, "source")][text_of(item, "table")] = {.cause = text_of(item, "cause"),
                                                                        .count = integer_of(item, "count"),
                                                                        .failures = integer_of(item, "failures"),
                                                                        .last_at = std::chrono::seconds(integer_of(item, "last_at"))};
  }
  return memory;
}

}  // namespace sluice::changes
