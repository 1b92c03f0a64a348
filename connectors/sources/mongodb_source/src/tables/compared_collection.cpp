// SPDX-License-Identifier: Apache-2.0
#include "compared_collection.hpp"

#include <fmt/format.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>

#include <sluice/compare/arguments.hpp>
#include <sluice/values/bytes.hpp>

#include "table_settings.hpp"

namespace sluice::mongodb_source {
namespace {

compare::Form compared_form(TypeKind kind) {
  using enum TypeKind;
  switch (kind) {
    case kBool:
      return compare::Form::kBool;
    case kFloat:
      return compare::Form::kFloat;
    case kDouble:
      return compare::Form::kDouble;
    case kBinary:
      return compare::Form::kBytes;
    case kJson:
      return compare::Form::kJson;
    case kString:
    case kUuid:
      return compare::Form::kText;
    default:
      return kind >= kDate ? compare::Form::kTime : compare::Form::kNumber;
  }
}

// A JSON column has a type of its own, because a target does not keep its text.
std::vector<compare::Column> compared_columns(const std::vector<cdc::ColumnEntry>& entries) {
  std::vector<compare::Column> columns;
  for (const cdc::ColumnEntry& entry : entries) {
    const Type type = type_of_postgres(entry.type.type, entry.type.modifier);
    columns.push_back({.name = entry.name,
                       .form = compared_form(type.kind),
                       .type = type.kind == TypeKind::kJson ? "document"
                               : entry.key                  ? "text"
                                                            : format_type(type)});
  }
  return columns;
}

void replace_nul(bool is_json, std::string& text) {
  constexpr std::string_view kNul = "\\u0000";
  if (!is_json) {
    std::string replaced;
    for (const char c : text) c == '\0' ? replaced += "\u2400" : replaced += c;
    text = std::move(replaced);
    return;
  }
  for (std::size_t at = text.find('\\'); at != std::string::npos; at = text.find('\\', at + 2)) {
    if (text.compare(at, kNul.size(), kNul) == 0) text.replace(at, kNul.size(), "\\u2400");
  }
}

// Returns the value as the target's side of the comparison reads it. The result may point into `buffer`.
std::string_view compared_value(const compare::Column& column, bool is_json, std::string_view text, std::string& buffer) {
  if (column.replaces_nul && (is_json ? text.find("\\u0000") : text.find('\0')) != std::string_view::npos) {
    replace_nul(is_json, buffer = text);
    text = buffer;
  }
  const bool is_bytes = column.form == compare::Form::kBytes;
  const bool may_be_hashed = !column.key && (is_bytes || column.form == compare::Form::kText || column.form == compare::Form::kPadded);
  if (!may_be_hashed || (is_bytes ? (text.size() / 2) - 1 : text.size()) < compare::kLongValueBytes) return text;
  if (is_bytes && values::decode_hex(text.substr(2), buffer.erase())) text = buffer;
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  SHA256(reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data());
  buffer.clear();
  values::append_hex({reinterpret_cast<const char*>(digest.data()), digest.size()}, buffer);
  return buffer;
}

}  // namespace

ComparedCollection::ComparedCollection(const Settings& settings, Database& database, DocumentRows& rows, std::string name)
    : database_(database), name_(std::move(name)), rows_(rows), columns_(compared_columns(rows.columns(name_))) {
  if (name_.find('\0') != std::string::npos || !selects_collection(settings, name_))
    compare::reject_request(fmt::format("the collection {} is not captured", name_));
}

std::optional<compare::Column> ComparedCollection::column_for(const compare::Column& source) const {
  const auto found = std::ranges::find(columns_, source.name, &compare::Column::name);
  return found == columns_.end() ? std::nullopt : std::optional(*found);
}

std::optional<compare::KeyIndex> ComparedCollection::find_index(const std::vector<std::string>& key) {
  return key == rows_.key_columns() ? std::optional(compare::KeyIndex{.columns = key}) : std::nullopt;
}

void ComparedCollection::select(const std::vector<compare::Column>& columns, const compare::KeyIndex& /*index*/) {
  selected_.clear();
  for (const compare::Column& column : columns) {
    const auto own = std::ranges::find(columns_, column.name, &compare::Column::name);
    selected_.push_back({column, static_cast<std::size_t>(own - columns_.begin()), own->form == compare::Form::kJson});
  }
}

void ComparedCollection::read_in_key_order(const compare::Key& /*after*/, const compare::Key& /*through*/, std::size_t /*limit*/,
                                           const compare::RowVisitor& /*visit*/) {
  compare::reject_request("a collection is not sorted by the text of its keys");
}

void ComparedCollection::visit_documents(const std::vector<BsonValue>& documents, const compare::RowVisitor& visit) {
  std::vector<std::string> buffers(selected_.size());
  std::vector<std::optional<std::string_view>> values(selected_.size());
  for (const BsonValue& document : documents) {
    const cdc::Tuple& row = rows_.row(name_, key_of(document), document);
    for (std::size_t i = 0; i < selected_.size(); ++i) {
      const auto& [column, cell, is_json] = selected_[i];
      values[i].reset();
      if (row[cell].kind != cdc::Cell::Kind::kNull) values[i] = compared_value(column, is_json, row[cell].text, buffers[i]);
    }
    visit({.values = values});
  }
}

compare::Key ComparedCollection::read_unordered(const compare::Key& cursor, std::size_t limit, const compare::RowVisitor& visit) {
  const std::vector<BsonValue> documents = database_.read(name_, cursor.empty() ? "" : cursor.front(), limit);
  visit_documents(documents, visit);
  return documents.empty() ? compare::Key() : compare::Key{key_of(documents.back())};
}

bool ComparedCollection::find_rows(std::span<const compare::Key> keys, const compare::RowVisitor& visit) {
  std::vector<std::string> valid;
  for (const compare::Key& key : keys) {
    if (std::optional<std::string> found = rows_.key_of_row(key)) valid.push_back(*std::move(found));
  }
  for (Cursor cursor = database_.find(name_, valid); !cursor.has_ended();) visit_documents(cursor.next(), visit);
  return true;
}

}  // namespace sluice::mongodb_source
