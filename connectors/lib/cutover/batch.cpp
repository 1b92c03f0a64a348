// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cutover/batch.hpp"

#include <fmt/format.h>

#include <sluice/compare/arguments.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/outcome.hpp>

namespace sluice::cutover {

std::string respond_to_tables(JsonValue request, const std::function<std::string(JsonValue item)>& respond) {
  const JsonValue tables = request["tables"];
  if (!tables.exists()) return respond(request);
  if (tables.kind() != JsonKind::kArray) compare::reject_request("`tables` needs an array");
  std::string responses;
  JsonWriter json(responses);
  json.begin_object().key("tables").begin_array();
  for (const JsonValue item : tables) {
    try {
      json.raw(respond(item));
    } catch (const RecordError& error) {
      const std::string_view schema = item["schema"].text();
      throw RecordError(error.outcome().code,
                        fmt::format("table {}{}{}: {}", schema, schema.empty() ? "" : ".", item["name"].text(), error.what()),
                        {.hint = error.outcome().hint});
    }
  }
  json.end_array().end_object();
  return responses;
}

void for_each_table(JsonValue request, const std::function<void(JsonValue item)>& visit) {
  static_cast<void>(respond_to_tables(request, [&](JsonValue item) {
    visit(item);
    return std::string();
  }));
}

}  // namespace sluice::cutover
