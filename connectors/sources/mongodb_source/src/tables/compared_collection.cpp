// SPDX-License-Identifier: Apache-2.0
#include "compared_collection.hpp"

#include <fmt/format.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>

#include <sluice/compare/arguments.hpp>
#include <sluice/values/bytes.hpp>

#include "connectors/lib/mongodb/document_table.hpp"
#include "table_settings.hpp"

namespace sluice::mongodb_source {
namespace {

// Returns the value as the target's side of the comparison reads it. The result may point into `buffer`.
std::string_view compared_value(const compare::Column& column, std::string_view text, std::string& buffer) {
  constexpr std::string_view kNul = "\\u0000";
  if (column.name == mongodb::kJsonColumn && column.replaces_nul && text.find(kNul) != std::string_view::npos) {
    buffer = text;
    for (std::size_t at = buffer.find('\\'); at != std::string::npos; at = buffer.find('\\', at + 2)) {
      if (buffer.compare(at, kNul.size(), kNul) == 0) buffer.replace(at, kNul.size(), "\\u2400");
    }
    text = buffer;
  }
  if (column.key || column.form == compare::Form::kJson || text.size() < compare::kLongValueBytes) return text;
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  SHA256(reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data());
  buffer.clear();
  values::append_hex({reinterpret_cast<const char*>(digest.data()), digest.size()}, buffer);
  return buffer;
}

}  // namespace

ComparedCollection::ComparedCollection(const Settings& settings, Database& database, std::string name)
    : database_(database), name_(std::move(name)), rows_(settings) {
  if (name_.find('\0') != std::string::npos || !selects_collection(settings, name_))
    compare::reject_request(fmt::format("the collection {} is not captured", name_));
}

std::vector<compare::Column> ComparedCollection::columns() const {
  const std::string_view document = rows_.document_column();
  return {{.name = std::string(mongodb::kKeyColumn), .type = "text"},
          {.name = std::string(document),
           .form = document == mongodb::kJsonColumn ? compare::Form::kJson : compare::Form::kText,
           .type = "document"}};
}

std::optional<compare::Column> ComparedCollection::column_for(const compare::Column& source) const {
  const std::vector<compare::Column> all = columns();
  const auto found = std::ranges::find(all, source.name, &compare::Column::name);
  return found == all.end() ? std::nullopt : std::optional(*found);
}

std::optional<compare::KeyIndex> ComparedCollection::find_index(const std::vector<std::string>& key) {
  return key.size() == 1 && key.front() == mongodb::kKeyColumn ? std::optional(compare::KeyIndex{.columns = key}) : std::nullopt;
}

void ComparedCollection::read_in_key_order(const compare::Key& /*after*/, const compare::Key& /*through*/, std::size_t /*limit*/,
                                           const compare::RowVisitor& /*visit*/) {
  compare::reject_request("a collection is not sorted by the text of its keys");
}

void ComparedCollection::visit_documents(const std::vector<BsonValue>& documents, const compare::RowVisitor& visit) {
  std::vector<std::string> buffers(selected_.size());
  std::vector<std::optional<std::string_view>> values(selected_.size());
  for (const BsonValue& document : documents) {
    const cdc::Tuple& row = rows_.row(key_of(document), document);
    for (std::size_t i = 0; i < selected_.size(); ++i)
      values[i] = compared_value(selected_[i], row[selected_[i].name == mongodb::kKeyColumn ? 0 : 1].text, buffers[i]);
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
    if (mongodb::id_of_key(key.at(0))) valid.push_back(key.front());
  }
  for (Cursor cursor = database_.find(name_, valid); !cursor.has_ended();) visit_documents(cursor.next(), visit);
  return true;
}

}  // namespace sluice::mongodb_source
