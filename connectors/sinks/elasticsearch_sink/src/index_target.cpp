// SPDX-License-Identifier: Apache-2.0
#include "index_target.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <set>
#include <utility>

#include <sluice/change/collections.hpp>
#include <sluice/change/fingerprint.hpp>

#include "connectors/lib/cdc/released_checkpoint.hpp"
#include "field_types.hpp"
#include "json_object.hpp"

namespace sluice::elasticsearch_sink {
namespace {

using mirror::ColumnChange;
using mirror::Field;
using RowKind = mirror::RowOperation::Kind;

constexpr std::size_t kMergesPerRequest = 100;
constexpr const char* kMissingDocument = "an update with unchanged TOAST values found no document";

std::string types_key(const std::string& index) {
  return "types:" + index;
}

std::string alias_key(const std::string& index) {
  return "alias:" + index;
}

std::string own_alias_key(const std::string& alias) {
  return "own alias:" + alias;
}

std::string in_place_key(const std::string& staging) {
  return "in place:" + staging;
}

// A document from MongoDB keeps its `_id`, unless that needs its type or could be taken for a key of several fields.
bool is_mongodb_id(std::span<const Field> key) {
  return key.size() == 2 && key[1].name == mongodb::kKeyTypeColumn && key[1].value.text().empty() && !key[0].value.text().starts_with('{');
}

std::string document_id(std::span<const Field> key) {
  std::string id(key.size() == 1 || is_mongodb_id(key) ? key[0].value.text() : "");
  if (id.empty()) mirror::append_json_object(key, id);
  return id;
}

std::vector<Field> fields_of(JsonValue object) {
  std::vector<Field> fields;
  for (const JsonValue member : object) fields.push_back({.name = member.key(), .value = member});
  return fields;
}

std::string with_update(std::string_view source, std::string_view update) {
  JsonDocument stored;
  JsonDocument changed;
  const std::vector<Field> values = fields_of(changed.parse(update));
  std::vector<Field> fields = fields_of(stored.parse(source));
  std::erase_if(fields, [&](const Field& field) { return std::ranges::count(values, field.name, &Field::name) > 0; });
  fields.insert(fields.end(), values.begin(), values.end());
  std::string merged;
  append_typed_document(fields, /*is_partial=*/false, merged);
  return merged;
}

bool has_values(JsonValue source, const std::vector<Field>& wanted) {
  return std::ranges::all_of(wanted, [&](const Field& field) {
    if (field.typed != nullptr) return is_same_value(source[field.name], *field.typed);
    std::string stored;
    std::string value;
    source[field.name].append_json(stored);
    field.value.append_json(value);
    return stored == value;
  });
}

bool is_object_field(const Field& field) {
  return field.typed != nullptr ? field.typed->kind > TypeKind::kList : field.value.kind() == JsonKind::kObject;
}

[[noreturn]] void throw_needs_snapshot(const std::string& text) {
  throw TransientError(std::string(mirror::kValuesLost), text, {.hint = "The table needs a snapshot."});
}

}  // namespace

std::string IndexTarget::name_of(const mirror::SourceName& source) {
  std::string index = mirror::render_table_name(template_, source);
  const bool is_plain = settings_.alias() != settings_.index;
  is_plain ? normalize_plain_name(index) : lower_ascii(index);
  check_index_name(settings_, index);
  if (index.starts_with(staging_prefix_)) throw RecordError("record.invalid_name", index + " is reserved for reloads");
  // A topic that has all tables is named after none of them.
  const bool has_own_topic =
      source.topic.find('.') != std::string_view::npos || plain_name("", source.topic) == plain_name("", source.table);
  if (!has_own_topic || !is_plain) return index;
  std::string full = mirror::render_table_name(alias_template_, source);
  lower_ascii(full);
  std::string& chosen = chosen_[{index, full}];
  if (chosen.empty()) {
    const std::string used = PlainNames(cluster_, indexes_).find(index, full).value_or(index);
    // During a rename, the sink's own alias points to an index with another name.
    chosen = used == index || state_.read(own_alias_key(full)) ? index : used;
  }
  check_index_name(settings_, chosen);
  aliases_[chosen] = std::move(full);
  return chosen;
}

void IndexTarget::add_alias(const std::string& index, const std::string& name) {
  const auto alias = aliases_.find(name);
  if (alias == aliases_.end() || alias->second == name) return;
  state_.write(alias_key(name), alias->second);
  state_.write(own_alias_key(alias->second), name);
  if (const auto refusal = indexes_.add_alias(index, alias->second)) context_.log(LogLevel::kWarn, *refusal);
}

bool IndexTarget::is_typed(const mirror::Table& table) {
  if (!settings_.native_types && !table.native_types) return false;
  const std::string& live = table.live_name();
  // A privilege that was revoked must not change the form of the documents.
  return typed_.mapping(live).exists() ? typed_.is_typed(live) : settings_.native_types && table.native_types;
}

bool IndexTarget::wants_types(const mirror::Table& table) {
  if (is_typed(table)) return true;
  if (only_reads_ || !settings_.native_types || !table.native_types || table.columns.empty()) return false;
  return !typed_.mapping(table.live_name())["properties"].exists() || indexes_.is_empty(table.live_name());
}

void IndexTarget::map_columns(const mirror::Table& table, const std::string& index, std::span<const TableColumn> columns) {
  if (wants_types(table)) return typed_.extend(index, columns);
  if (settings_.follow_migrations) indexes_.map_numbers(index, columns);
}

// A reload's documents have the form that the table's own index needs.
std::vector<mirror::StoredColumn> IndexTarget::stored_columns(const mirror::Table& table) {
  if (!wants_types(table)) return {};
  const std::string& live = table.live_name();
  if (!typed_.mapping(live).exists() && !indexes_.identity(live)) return typed_.stored_columns(live, table.columns);
  // The owner may have created the index, or a crash may have interrupted `create`.
  if (!only_reads_ && !typed_.is_typed(live)) add_alias(live, live);
  if (!only_reads_) typed_.extend(live, table.columns);
  const bool replaces = table.redefines && settings_.follow_migrations;
  return typed_.stored_columns(live, table.columns, replaces ? find_outdated_mappings(table) : std::set<std::string>());
}

std::string IndexTarget::id_of(const mirror::Table& table, std::span<const Field> key) {
  const bool is_integer = key.size() == 1 && key[0].value.as_int64() && key[0].typed != nullptr && key[0].typed->kind == TypeKind::kInt64;
  return is_integer || !is_typed(table) ? document_id(key) : document_id(fields_of(event_form_.key(key, table.columns)));
}

// The name is outside the patterns by which readers and index templates select the table's index.
std::string IndexTarget::staging_name(const std::string& table) {
  return fmt::format("{}{:014x}", staging_prefix_, cdc::Fingerprint().add(table).value());
}

void IndexTarget::begin() {
  typed_.forget();
  in_place_.clear();
  written_.clear();
}

const std::optional<std::string>& IndexTarget::in_place_index(const std::string& staging) {
  if (const auto known = in_place_.find(staging); known != in_place_.end()) return known->second;
  return in_place_.emplace(staging, state_.read(in_place_key(staging))).first->second;
}

void IndexTarget::set_in_place_index(const std::string& staging, const std::optional<std::string>& index) {
  if (in_place_index(staging) == index) return;
  state_.write(in_place_key(staging), index);
  in_place_[staging] = index;
}

const std::string& IndexTarget::index_of(const mirror::Table& table) {
  return !table.staging_for.empty() && in_place_index(table.name) ? table.staging_for : table.name;
}

std::optional<mirror::TableFacts> IndexTarget::inspect(const std::string& table) {
  const auto identity = indexes_.identity(table.starts_with(staging_prefix_) ? in_place_index(table).value_or(table) : table);
  return identity ? std::optional(mirror::TableFacts{.identity = *identity}) : std::nullopt;
}

void IndexTarget::create(const mirror::Table& table) {
  typed_.forget();
  if (table.staging_for.empty()) {
    indexes_.create(table.name);
    add_alias(table.name, table.name);
    return map_columns(table, table.name, table.columns);
  }
  const auto refusal = indexes_.create_staging(table.name);
  if (!refusal) return;
  const std::string text = fmt::format("cannot create the index {} for a reload of {}: {}", table.name, table.staging_for, *refusal);
  if (settings_.follow_migrations) {
    throw TransientError("elasticsearch.unavailable", text, {.hint = fmt::format("Let the user manage the indexes {}*.", staging_prefix_)});
  }
  // Earlier releases did not need that privilege.
  context_.log(LogLevel::kWarn, text + ". The index is emptied and filled again");
  if (!indexes_.identity(table.staging_for)) indexes_.create(table.staging_for);
  documents_.clear(table.staging_for);
  set_in_place_index(table.name, table.staging_for);
}

void IndexTarget::drop(const mirror::Table& staging) {
  indexes_.drop_staging(staging.name);
  set_in_place_index(staging.name, std::nullopt);
}

void IndexTarget::remove_own_alias(const std::string& index) {
  const auto alias = state_.read(alias_key(index));
  if (!alias) return;
  indexes_.remove_alias(index, *alias);
  state_.write(own_alias_key(*alias), std::nullopt);
  state_.write(alias_key(index), std::nullopt);
}

std::string IndexTarget::remove(const mirror::Table& table) {
  typed_.forget();
  const std::string alias = indexes_.other_alias(table.name, state_.read(alias_key(table.name)).value_or(""));
  if (!alias.empty()) return fmt::format("the alias {} points to it", alias);
  remove_own_alias(table.name);
  indexes_.drop(table.name);
  return "";
}

void IndexTarget::rename(const mirror::Table& from, const std::string& to) {
  typed_.forget();
  // The aliases move with the index.
  remove_own_alias(from.name);
  add_alias(from.name, to);
  indexes_.rename(from.name, to);
  save_types(to, from.columns);
}

void IndexTarget::save_types(const std::string& index, std::span<const TableColumn> columns) {
  if (!settings_.follow_migrations || columns.empty()) return;
  std::string types;
  JsonWriter json(types);
  json.begin_object();
  for (const TableColumn& column : columns) json.key(column.name).string(format_type(column.type));
  json.end_object();
  if (saved_types_[index] == types) return;
  state_.write(types_key(index), types);
  saved_types_[index] = std::move(types);
}

std::set<std::string> IndexTarget::find_conflicts(const mirror::Table& table, std::vector<TableColumn> columns) {
  if (is_typed(table)) {
    for (TableColumn& column : columns) column.type = Type(item_type(column.type));
  }
  return indexes_.find_conflicts(table.live_name(), columns);
}

// A mapping that did not have its column's earlier type either is the owner's choice, such as `date` for a text.
std::set<std::string> IndexTarget::find_outdated_mappings(const mirror::Table& staging) {
  const std::string types = state_.read(types_key(staging.staging_for)).value_or("{}");
  JsonDocument parsed;
  std::vector<TableColumn> earlier;
  for (const JsonValue column : parsed.parse(types)) {
    earlier.push_back({.name = std::string(column.key()), .type = parse_type(column.text())});
  }
  std::set<std::string> outdated = find_conflicts(staging, staging.columns);
  for (const std::string& chosen : find_conflicts(staging, earlier)) outdated.erase(chosen);
  for (const TableColumn& column : staging.columns) {
    if (is_typed(staging) && is_outdated_field(find_field(typed_.mapping(staging.staging_for), column.name), column.type))
      outdated.insert(column.name);
  }
  return outdated;
}

// The id of a document has the names of the key's columns, unless it is one value that is not empty.
void IndexTarget::check_ids(const mirror::Table& table, const ColumnChange& change) {
  if (!change.before.key) return;
  const Document empty_key{.index = index_of(table), .id = object_with(change.before.name, R"("")")};
  if (std::ranges::count(table.columns, true, &TableColumn::key) > 1 || !documents_.get({&empty_key, 1}, false).empty()) {
    throw_needs_snapshot(
        fmt::format("column {} was renamed to {}, which changes the documents' ids", change.before.name, change.after.name));
  }
}

void IndexTarget::check_mapping(const mirror::Table& table, const ColumnChange& change) {
  const JsonValue mapping = is_typed(table) ? typed_.mapping(table.name) : JsonValue();
  const JsonValue field = find_field(mapping, change.after.name);
  bool differs = is_outdated_field(field, change.after.type);
  if (mapping.exists() && change.kind == ColumnChange::Kind::kRename) {
    // The stored values have the form for the old field, which the owner may have mapped.
    const values::Storage before = field_storage(find_field(mapping, change.before.name), change.before.type).value_or(values::Storage());
    const values::Storage after = field_storage(field, change.after.type).value_or(values::Storage());
    differs = differs || before.kind != after.kind || before.adjust != after.adjust;
  }
  // A mapping that never had its column's type is the owner's choice, such as `date` for a text.
  if (!differs && (find_conflicts(table, {change.after}).empty() || find_conflicts(table, table.columns).contains(change.before.name)))
    return;
  save_types(table.name, table.columns);
  throw_needs_snapshot(fmt::format("the index {} maps the field {} to another type", table.name, change.after.name));
}

void IndexTarget::alter(const mirror::Table& table, const ColumnChange& change) {
  if (change.kind != ColumnChange::Kind::kDrop) {
    const bool is_original = change.after.name.starts_with(values::kOriginalPrefix);
    if (!is_original && table.staging_for.empty() && settings_.follow_migrations) check_mapping(table, change);
    if (is_original || table.staging_for.empty()) map_columns(table, table.live_name(), {&change.after, 1});
  }
  written_.erase(table.name);
  if (change.kind == ColumnChange::Kind::kAdd) return;
  if (change.kind == ColumnChange::Kind::kRename) check_ids(table, change);
  if (change.kind != ColumnChange::Kind::kRetype) rewrite_field(table, change);
}

void IndexTarget::fit_json(const mirror::Table& table, std::string& source) {
  const std::string& live = table.live_name();
  if (is_typed(table) && index_of(table) == live) members_.fit(live, live, table.columns, source);
}

std::vector<Document> IndexTarget::restore_json(const mirror::Table& table, std::vector<Document> documents) {
  if (!is_typed(table) || index_of(table) != table.live_name()) return documents;
  for (Document& document : documents) members_.restore(table.live_name(), table.columns, document.source);
  return documents;
}

void IndexTarget::fill(const mirror::Table& staging, const std::string& index) {
  map_columns(staging, index, staging.columns);
  documents_.copy(staging.name, index, [&](std::string& source) {
    if (is_typed(staging)) members_.fit(index, staging.staging_for, staging.columns, source);
  });
}

void IndexTarget::rewrite_field(const mirror::Table& table, const ColumnChange& change) {
  mirror::Table after = table;
  if (change.kind == ColumnChange::Kind::kRename) after.columns.push_back(change.after);
  // Originals move before their column. Moving them as they are stored keeps the types of JSON members.
  const bool is_original = change.before.name.starts_with(values::kOriginalPrefix);
  JsonDocument parsed;
  documents_.scan(index_of(table), [&](const std::vector<Document>& page) {
    std::vector<Document> changed;
    for (Document& document : is_original ? documents_.get(page) : restore_json(table, documents_.get(page))) {
      const JsonValue source = parsed.parse(document.source);
      if (!source[change.before.name].exists()) continue;
      std::vector<Field> fields = fields_of(source);
      const bool renames = change.kind == ColumnChange::Kind::kRename;
      std::erase_if(fields, [&](const Field& field) { return field.name == (renames ? change.after.name : change.before.name); });
      for (Field& field : fields) {
        if (field.name == change.before.name) field.name = change.after.name;
      }
      document.source.clear();
      mirror::append_json_object(fields, document.source);
      if (!is_original) fit_json(after, document.source);
      changed.push_back(std::move(document));
    }
    documents_.put(changed);
    return true;
  });
}

// The index stays in place, with its settings, mappings and aliases, unless a field needs another mapping.
void IndexTarget::publish(const mirror::Table& staging, bool redefines) {
  if (in_place_index(staging.name)) return;
  const std::string& live = staging.staging_for;
  if (!indexes_.identity(live)) create({.name = live, .columns = staging.columns, .native_types = staging.native_types});
  if (redefines && settings_.follow_migrations) {
    if (const std::set<std::string> outdated = find_outdated_mappings(staging); !outdated.empty()) {
      indexes_.replace(live, outdated, [&](const std::string& index) { fill(staging, index); });
      typed_.forget();
      return save_types(live, staging.columns);
    }
  }
  fill(staging, live);
  documents_.scan(live, [&](std::vector<Document> page) {
    std::vector<Document> wanted = page;
    for (Document& document : wanted) document.index = staging.name;
    std::set<std::string> kept;
    for (Document& document : documents_.get(wanted, false)) kept.insert(std::move(document.id));
    std::erase_if(page, [&](const Document& document) { return kept.contains(document.id); });
    documents_.remove(page);
    return true;
  });
  documents_.refresh(live);
  save_types(live, staging.columns);
}

void IndexTarget::write(const mirror::Table& table, const mirror::RowOperation& operation) {
  const std::string& index = index_of(table);
  if (operation.kind == RowKind::kClear) {
    flush();
    return documents_.clear(index);
  }
  if (table.staging_for.empty() && written_.insert(index).second) save_types(index, table.columns);
  const std::string id = operation.key.empty() ? std::string(operation.row_id) : id_of(table, operation.key);
  check_document_id(id);
  const bool updates = operation.kind == RowKind::kUpdate;
  // The engine may not know yet that a JSON column has originals, and so would not clear one.
  const auto may_have_original = [&](const Field& field) {
    const JsonValue mapping =
        field.typed != nullptr && typed_.has_json(table.live_name()) ? typed_.mapping(table.live_name()) : JsonValue();
    return has_json_members(find_field(mapping, field.name)) && find_field(mapping, values::original_column(field.name)).exists();
  };
  std::string source;
  append_typed_document(operation.values, updates, source);
  Merges& merges = merges_[index];
  // The server merges objects, so a JSON column would keep the members that the update has removed.
  if (updates && (merges.by_id.contains(id) || std::ranges::any_of(operation.values, is_object_field) ||
                  std::ranges::any_of(operation.values, may_have_original))) {
    if (merges.by_id.empty()) merges.table = table;
    Merges::Updates& pending = merges.by_id[id];
    pending.sources.push_back(std::move(source));
    pending.must_exist = pending.must_exist || operation.must_exist;
    return;
  }
  merges.by_id.erase(id);
  fit_json(table, source);
  if (operation.must_exist) must_exist_[body_.size()] = table.live_name();
  body_.add([&](std::string& out) {
    if (operation.kind == RowKind::kDelete) return append_action("delete", index, id, out);
    append_action(updates ? "update" : "index", index, id, out);
    out.append(updates ? object_with("doc", source) : source).push_back('\n');
  });
}

void IndexTarget::send_merges(const std::string& index, Merges& merges) {
  while (!merges.by_id.empty()) {
    std::vector<Document> wanted;
    for (auto next = merges.by_id.begin(); next != merges.by_id.end() && wanted.size() < kMergesPerRequest; ++next) {
      wanted.push_back({.index = index, .id = next->first});
    }
    for (Document& found : restore_json(merges.table, documents_.get(wanted))) {
      for (const std::string& update : merges.by_id[found.id].sources) found.source = with_update(found.source, update);
      merges.by_id.erase(found.id);
      fit_json(merges.table, found.source);
      body_.add([&](std::string& out) {
        append_action("index", index, found.id, out);
        out += found.source;
        out += '\n';
      });
    }
    for (const Document& document : wanted) {
      const auto missing = merges.by_id.extract(document.id);
      if (missing && missing.mapped().must_exist) report_incomplete(merges.table.live_name(), kMissingDocument);
    }
    send_body();
  }
}

void IndexTarget::flush() {
  send_body();
  for (auto& [index, merges] : std::exchange(merges_, {})) send_merges(index, merges);
}

void IndexTarget::send_body() {
  // A rejected document can be the reason why a later update finds none.
  const auto find_rejection = [&]() -> std::optional<Outcome> {
    for (const auto& [row, outcome] : body_.rejected()) {
      if (outcome.http_status != 404) return outcome;
      if (const auto table = must_exist_.find(row); table != must_exist_.end()) report_incomplete(table->second, kMissingDocument);
    }
    return std::nullopt;
  };
  try {
    api_.send(body_);
  } catch (const OutcomeError&) {
    static_cast<void>(find_rejection());
    throw;
  }
  const auto rejection = find_rejection();
  body_.clear();
  must_exist_.clear();
  if (rejection) throw RecordError(rejection->code, rejection->text, {.http_status = rejection->http_status});
}

void IndexTarget::rollback() {
  body_.clear();
  merges_.clear();
  must_exist_.clear();
}

// A field may be analysed or not indexed at all, so a row without a key is found by reading the documents.
std::vector<Document> IndexTarget::find(const mirror::Table& table, const mirror::RowQuery& query, std::size_t count) {
  const std::string& index = index_of(table);
  std::vector<Document> found;
  if (query.matches_key) {
    for (const std::vector<Field>& key : query.matches) found.push_back({.index = index, .id = id_of(table, key)});
    return restore_json(table, documents_.get(found));
  }
  if (query.matches.empty() && count <= 2) return restore_json(table, documents_.sample(index, count, /*with_sources=*/true));
  JsonDocument parsed;
  documents_.scan(index, [&](const std::vector<Document>& page) {
    for (Document& document : restore_json(table, documents_.get(page))) {
      const JsonValue source = parsed.parse(document.source);
      const auto matches = [&](const std::vector<Field>& wanted) { return has_values(source, wanted); };
      if (query.matches.empty() || std::ranges::any_of(query.matches, matches)) found.push_back(std::move(document));
    }
    return found.size() < count;
  });
  return found;
}

// The cursor of a search is @ and the number of rows that it has returned.
mirror::RowPage IndexTarget::read(const mirror::Table& table, const mirror::RowQuery& query) {
  const std::string& index = index_of(table);
  mirror::RowPage page;
  std::vector<Document> found;
  if (query.cursor.empty() ? !query.matches.empty() || query.limit == 1 : query.cursor.starts_with('@')) {
    std::size_t skipped = 0;
    if (!query.cursor.empty()) std::from_chars(query.cursor.data() + 1, query.cursor.data() + query.cursor.size(), skipped);
    const std::size_t end = skipped + query.limit;
    found = find(table, query, end);
    if (found.size() >= end) page.cursor = fmt::format("@{}", end);
    found.resize(std::min(found.size(), end));
    found.erase(found.begin(), found.begin() + static_cast<std::ptrdiff_t>(std::min(skipped, found.size())));
  } else {
    page.cursor = query.cursor;
    do {
      Documents::Page next = documents_.scroll(index, page.cursor, query.limit);
      page.cursor = std::move(next.cursor);
      found = restore_json(table, documents_.get(next.documents));
    } while (found.empty() && !page.cursor.empty());
  }
  const auto columns = found.empty() ? std::vector<mirror::StoredColumn>() : stored_columns(table);
  for (Document& document : found) {
    if (!columns.empty() && !document.source.empty()) document.source = event_form_.row(document.source, columns);
    page.rows.push_back({.id = std::move(document.id), .values = document.source.empty() ? "{}" : std::move(document.source)});
  }
  return page;
}

std::optional<mirror::Predecessor> IndexTarget::predecessor(const Assignment& partition) {
  return cdc::read_released_checkpoint(state_.read_released(cdc::released_checkpoint_id(context_, partition)), partition);
}

}  // namespace sluice::elasticsearch_sink
