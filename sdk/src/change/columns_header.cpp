// SPDX-License-Identifier: Apache-2.0
#include <sluice/change/columns_header.hpp>
#include <sluice/utf8.hpp>

#include <vector>

#include <fmt/format.h>

#include <sluice/change/table_info.hpp>
#include <sluice/json_document.hpp>

namespace sluice::cdc {
namespace {

// A built-in type is its own base, because older Python SDKs take the type from these items whenever they exist.
std::string base_items(const ColumnEntry& column) {
  if (!column.base && !column.type_name.empty()) return fmt::format(R"("","{}")", column.is_text_array ? kTextArrayModifier : "");
  const oid::Modified base = column.base.value_or(column.type);
  return fmt::format("{},{}", base.type, base.modifier);
}

// Every record has the header, so it omits a long list of labels.
std::string details_item(TypeDetails details) {
  constexpr std::size_t kDetailsBytesMax = 16 << 10;
  if (const std::string text = details.encode(); text.size() > kDetailsBytesMax || !is_utf8(text)) details.labels.clear();
  return details.empty() ? "" : ',' + details.encode();
}

}  // namespace

std::string columns_header(std::span<const ColumnEntry> columns) {
  std::string header = "{";
  for (const ColumnEntry& column : columns) {
    if (header.size() > 1) header += ',';
    header +=
        fmt::format("{}:[{},{},{:d},{},{:d},{}{}]", json_quote(column.name),
                    column.type_name.empty() ? std::to_string(column.type.type) : json_quote(column.type_name), column.type.modifier,
                    column.key, base_items(column), column.not_null, column.key ? column.key_position : 0, details_item(column.details));
  }
  return header + '}';
}

std::string short_columns_header(std::string_view header) {
  constexpr std::size_t kItemsWithoutBase = 3;
  constexpr std::size_t kItemsWithBase = 5;
  JsonDocument document;
  std::string out = "{";
  for (const JsonValue entry : document.parse(header)) {
    std::vector<JsonValue> items;
    for (const JsonValue item : entry) items.push_back(item);
    if (items.size() <= kItemsWithBase) return std::string(header);
    items.resize(items[3].text().empty() || items[3].text() == items[0].text() ? kItemsWithoutBase : kItemsWithBase);
    out.append(out.size() > 1 ? "," : "").append(json_quote(entry.key())).append(":[");
    for (const JsonValue item : items) {
      item.append_json(out);
      out += ',';
    }
    out.back() = ']';
  }
  return out + '}';
}

}  // namespace sluice::cdc
