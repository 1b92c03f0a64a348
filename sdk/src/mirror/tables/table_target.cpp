// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <sluice/mirror/table_target.hpp>

namespace sluice::mirror {

bool TableTarget::has_more_rows(const Table& table, std::uint64_t count) {
  constexpr std::size_t kPageRows = 1000;
  RowPage page;
  do {
    const std::string cursor = std::move(page.cursor);
    page = read(table, {.cursor = cursor, .limit = kPageRows});
    if (page.rows.size() > count) return true;
    count -= page.rows.size();
  } while (!page.cursor.empty());
  return false;
}

void validate_table_template(const std::string& pointer, std::string_view pattern) {
  std::string rest(pattern);
  for (const std::string_view stable :
       {"{plain_name}", "{stream}", "{topic}", "{field.source.db}", "{field.source.schema}", "{field.source.table}"}) {
    for (std::size_t at = rest.find(stable); at != std::string::npos; at = rest.find(stable)) rest.replace(at, stable.size(), "x");
  }
  if (NameTemplate(pointer, rest, {.literal_braces = true}).is_constant()) return;
  throw ConfigError(pointer, "in cdc mode, all changes of a row must reach one target",
                    "use only {plain_name}, {stream}, {topic}, {field.source.db}, {field.source.schema} and {field.source.table}");
}

std::string render_table_name(NameTemplate& pattern, const SourceName& source, std::string_view forbidden) {
  const std::string payload = fmt::format(R"({{"source":{{"db":{},"schema":{},"table":{}}}}})", cdc::json_quote(source.database),
                                          cdc::json_quote(source.schema), cdc::json_quote(source.table));
  sluice_record abi{};
  abi.struct_size = sizeof(abi);
  abi.format = SLUICE_FORMAT_JSON;
  abi.flags = SLUICE_RECORD_HAS_PAYLOAD;
  abi.payload = abi_bytes(payload);
  const Record record(abi);
  const std::string plain = plain_name(source.schema, source.table);
  std::string name;
  pattern.render({.location = {.stream = source.stream, .topic = source.topic}, .record = &record, .plain_name = plain}, name, forbidden);
  return name;
}

void append_json_object(std::span<const Field> fields, std::string& out) {
  out += '{';
  for (const Field& field : fields) {
    if (&field != fields.data()) out += ',';
    append_json_string(field.name, out);
    field.value.append_json(out += ':');
  }
  out += '}';
}

}  // namespace sluice::mirror
