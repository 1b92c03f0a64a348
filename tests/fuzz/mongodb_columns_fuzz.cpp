// SPDX-License-Identifier: Apache-2.0
// The input is a column's declaration, a line feed, and the members of a BSON document. A declaration is refused or keeps its meaning in
// its stored form, a cell is UTF-8, and the key columns of the first member lead back to its key.
#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdlib>
#include <string>

#include <sluice/utf8.hpp>

#include "connectors/lib/mongodb/document_table.hpp"
#include "tables/declared_columns.hpp"
#include "tables/row_key.hpp"

namespace {

using namespace sluice::mongodb_source;

void check_column(const std::string& definition, const BsonValue& document) {
  const std::vector<ColumnDeclaration> declared = parse_columns({{"t.a", definition}}).at("t");
  const ColumnDeclaration stored = parse_columns({{"t.a", declared.at(0).definition()}}).at("t").at(0);
  if (stored.definition() != declared.at(0).definition() || stored.path != declared.at(0).path) std::abort();
  DeclaredColumns columns(declared, JsonFormat::kPlain);
  std::array<sluice::cdc::Cell, 1> cells;
  std::string json;
  static_cast<void>(columns.fill(document, json, cells));
  if (!sluice::is_utf8(cells[0].text) || json != extended_json(document, JsonFormat::kPlain, Commas::kBare)) std::abort();
}

void check_key(const BsonValue& id) {
  const std::string key = sluice::mongodb::key_of_id(id.raw());
  RowKey columns;
  columns.assign(key, id);
  if (columns.key() != key || !sluice::is_utf8(columns.text) || columns.text.find('\0') != std::string::npos) std::abort();
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer fixes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const std::string definition(input.substr(0, input.find('\n')));
  const std::string_view members = input.substr(std::min(definition.size() + 1, size));
  const auto length = static_cast<std::uint32_t>(members.size() + sizeof(std::uint32_t) + 1);
  const std::string bytes = std::string(reinterpret_cast<const char*>(&length), sizeof length).append(members) + '\0';
  bson_t whole;
  const bool is_valid = bson_init_static(&whole, reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size()) &&
                        bson_validate(&whole, BSON_VALIDATE_NONE, nullptr);
  const BsonValue document = is_valid ? BsonValue(bytes) : BsonValue();
  try {
    if (const std::vector<BsonValue> found = document.members(); !found.empty()) check_key(found.front());
    check_column(definition, document);
  } catch (const sluice::OutcomeError&) {
    return 0;
  }
  return 0;
}
