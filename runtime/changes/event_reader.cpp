// SPDX-License-Identifier: Apache-2.0
#include "runtime/changes/event_reader.hpp"

#include "runtime/changes/json_fields.hpp"

namespace sluice::changes {
namespace {

std::string table_in(const boost::json::value& source) {
  const auto either = [&](std::string_view name, std::string_view other) {
    const std::string text = text_of(source, name);
    return text.empty() ? text_of(source, other) : text;
  };
  const std::string table = either("table", "collection");
  return table.empty() ? table : bounded_name(qualified_name(either("schema", "db"), table));
}

}  // namespace

std::optional<Event> read_event(std::string_view payload) {
  if (payload.starts_with("\xEF\xBB\xBF")) payload.remove_prefix(3);
  const auto document = parse_document(payload);
  if (!document) return std::nullopt;
  const bool is_wrapped = !has_field(*document, "op") && !has_field(*document, "source");
  const boost::json::value& envelope = is_wrapped ? field_of(*document, "payload") : *document;
  const std::string op = text_of(envelope, "op");
  const boost::json::value& source = field_of(envelope, "source");
  return Event{.table = op.size() == 1 && std::string_view("crudt").contains(op) ? table_in(source) : "",
               .removes_rows = op == "d" || op == "t",
               .has_rows = has_field(envelope, "op") && (has_field(envelope, "after") || has_field(envelope, "before")),
               .has_commit_position = has_field(source, "commit_lsn")};
}

}  // namespace sluice::changes
