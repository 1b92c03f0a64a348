// SPDX-License-Identifier: Apache-2.0
#include "index_target.hpp"

#include <algorithm>
#include <charconv>
#include <functional>
#include <utility>

#include <sluice/json_writer.hpp>

namespace sluice::meilisearch_sink {
namespace {

using mirror::ColumnChange;
using mirror::Field;
using RowKind = mirror::RowOperation::Kind;

constexpr std::string_view kReservedPrefix = "_sluice_";
constexpr std::size_t kPageDocuments = 5000;
constexpr const char* kMissingDocument = "an update with unchanged TOAST values found no document";

Index state_index() {
  return {.name = "_sluice_state", .primary_key = "id"};
}

std::string json_string(std::string_view text) {
  std::string json;
  JsonWriter(json).string(text);
  return json;
}

std::size_t offset_of(std::string_view cursor) {
  std::size_t offset = 0;
  if (!cursor.empty()) std::from_chars(cursor.begin(), cursor.end(), offset);
  return offset;
}

[[noreturn]] void throw_other_key(const Index& index) {
  throw TransientError(
      "meilisearch.primary_key", "the index " + index.name + " has the primary key " + index.primary_key + ", which is not the table's key",
      {.hint = "Remove `primary_key`. Then delete the index, or create it again with your settings and without a primary key."});
}

[[noreturn]] void throw_needs_snapshot(const std::string& text) {
  throw TransientError(std::string(mirror::kValuesLost), text, {.hint = "The table needs a snapshot."});
}

std::string id_of(const Index& index, std::span<const Field> key) {
  if (index.primary_key == kOwnKey) return own_id(key);
  if (key.size() != 1 || key[0].name != index.primary_key) throw_other_key(index);
  return std::string(key[0].value.text());
}

// The fields that would still have the earlier text of an updated value.
std::vector<std::string> outdated_originals(const RowForm& form, const Document& update) {
  std::vector<std::string> names;
  for (const auto& field : update) {
    std::string original = values::original_column(field.first);
    if (form.is_original(original) && !update.contains(original)) names.push_back(std::move(original));
  }
  return names;
}

// Passes each page's documents to `receive`. If that changes the index, some documents are missed or repeated.
void for_each_page(Indexes& indexes, const Index& index, const HttpQuery& query,
                   const std::function<void(const std::vector<JsonValue>&)>& receive) {
  for (std::size_t offset = 0;;) {
    const JsonResponse page = indexes.page(index, offset, kPageDocuments, query);
    std::vector<JsonValue> documents;
    for (const JsonValue document : page.json()["results"]) documents.push_back(document);
    if (documents.empty()) return;
    offset += documents.size();
    receive(documents);
  }
}

}  // namespace

IndexTarget::IndexTarget(const Settings& settings, HttpApi& api, const Context& context, Use use)
    : indexes_(api, context, /*awaits_earlier_writes=*/use == Use::kMirror),
      template_(settings.index_template()),
      new_key_(settings.primary_key.empty() ? kOwnKey : settings.primary_key),
      use_(use) {}

std::string IndexTarget::name_of(const mirror::SourceName& source) {
  std::string name = index_characters(mirror::render_table_name(template_, source));
  if (name.starts_with(kReservedPrefix)) throw RecordError("record.invalid_name", "the index name " + name + " is reserved");
  return name;
}

std::string IndexTarget::staging_name(const std::string& table) {
  return "_sluice_reload_" + own_id(table);
}

std::optional<mirror::TableFacts> IndexTarget::inspect(const std::string& table) {
  const auto index = indexes_.find(table);
  return index ? std::optional(mirror::TableFacts{.identity = index->created_at}) : std::nullopt;
}

Index IndexTarget::open(const std::string& name) {
  auto index = indexes_.find(name);
  if (!index) throw TransientError("mirror.held", "the index " + name + " does not exist");
  if (index->primary_key.empty()) index->primary_key = new_key_;
  return *std::move(index);
}

void IndexTarget::create(const mirror::Table& table) {
  const Index index{.name = table.name, .primary_key = table.staging_for.empty() ? new_key_ : kOwnKey};
  indexes_.create(index);
  if (!table.staging_for.empty()) indexes_.hide(index);
}

void IndexTarget::alter(const mirror::Table& table, const ColumnChange& change) {
  const std::string& name = change.before.name;
  if (change.kind == ColumnChange::Kind::kRetype && !have_same_form(change.before.type, change.after.type))
    throw_needs_snapshot("the new type of column " + name + " changes its values");
  if (change.kind != ColumnChange::Kind::kRename && change.kind != ColumnChange::Kind::kDrop) return;
  const Index index = open(table.name);
  if (name == index.primary_key) throw_other_key(index);
  if (change.before.key && std::ranges::count(table.columns, true, &TableColumn::key) > 1)
    throw_needs_snapshot("the documents' IDs depend on the name of column " + name);
  const bool has_originals = RowForm(table).is_original(values::original_column(name));
  for (bool has_changed = true; std::exchange(has_changed, false);) {
    for_each_page(indexes_, index, {}, [&](const std::vector<JsonValue>& page) {
      std::vector<std::string> changed;
      for (const JsonValue stored : page) {
        if (!stored[name].exists()) continue;
        Document document = stored_document(stored);
        const auto move = [&](const std::string& from, const std::string& to) {
          const auto field = document.extract(from);
          if (field && change.kind == ColumnChange::Kind::kRename) document[to] = field.mapped();
        };
        move(name, change.after.name);
        if (has_originals) move(values::original_column(name), values::original_column(change.after.name));
        changed.push_back(to_json(document));
      }
      indexes_.replace(index, changed);
      has_changed = has_changed || !changed.empty();
    });
  }
}

// The placeholder has no primary key, so a repeated call does not swap the indexes back.
void IndexTarget::rename(const mirror::Table& from, const std::string& to) {
  if (!indexes_.find(from.name)) return;
  indexes_.create({.name = to, .primary_key = {}});
  if (const auto index = indexes_.find(to); index && index->primary_key.empty()) indexes_.swap(from.name, to);
  indexes_.drop(from.name);
}

std::string IndexTarget::remove(const mirror::Table& table) {
  indexes_.drop(table.name);
  return "";
}

// Swapping the indexes would lose the owner's settings, which cannot be copied: the API hides the keys of embedders.
void IndexTarget::publish(const mirror::Table& staging, bool /*redefines*/) {
  indexes_.create({.name = staging.staging_for, .primary_key = new_key_});
  const Index live = open(staging.staging_for);
  const bool has_own_key = live.primary_key == kOwnKey;
  if (!has_own_key && !staging.columns.empty() && key_names(staging.columns) != std::vector{live.primary_key}) throw_other_key(live);
  std::vector<std::string> kept;
  for_each_page(indexes_, open(staging.name), {}, [&](const std::vector<JsonValue>& page) {
    std::vector<std::string> documents;
    for (const JsonValue stored : page) {
      kept.emplace_back(stored[live.primary_key].text());
      Document document = stored_document(stored);
      if (!has_own_key) document.erase(kOwnKey);
      documents.push_back(to_json(document));
    }
    indexes_.replace(live, documents);
  });
  std::ranges::sort(kept);
  std::vector<std::string> stale;
  for_each_page(indexes_, live, {{"fields", live.primary_key}}, [&](const std::vector<JsonValue>& page) {
    for (const JsonValue stored : page) {
      if (std::string id(stored[live.primary_key].text()); !std::ranges::binary_search(kept, id)) stale.push_back(std::move(id));
    }
  });
  indexes_.remove(live, stale);
}

// The comparison then reads an array by its items, instead of expecting the source's text.
std::vector<mirror::StoredColumn> IndexTarget::stored_columns(const mirror::Table& table) {
  std::vector<mirror::StoredColumn> lists;
  for (const TableColumn& column : table.columns) {
    if (use_ == Use::kVerify && column.type.kind == TypeKind::kList && !column.key)
      lists.push_back({.name = column.name, .storage = values::Storage::of(column.type)});
  }
  return lists;
}

void IndexTarget::write(const mirror::Table& table, const mirror::RowOperation& operation) {
  if (operation.kind == RowKind::kClear) {
    buffers_.erase(table.name);
    return indexes_.clear(open(table.name));
  }
  if (!buffers_.contains(table.name)) buffers_.try_emplace(table.name, open(table.name), table);
  Buffer& buffer = buffers_.at(table.name);
  const Index& index = buffer.index;
  const bool is_keyless = operation.key.empty();
  if (is_keyless && index.primary_key != kOwnKey) throw_other_key(index);
  std::string id = is_keyless ? std::string(operation.row_id) : id_of(index, operation.key);
  if (is_keyless && operation.kind == RowKind::kPut) id = own_id(id);
  Change change{.kind = operation.kind, .fields = buffer.form.document_of(operation.values), .must_exist = operation.must_exist};
  if (index.primary_key == kOwnKey) {
    change.fields[kOwnKey] = json_string(id);
  } else {
    change.fields.merge(buffer.form.document_of(operation.key));
  }
  const auto earlier = buffer.changes.find(id);
  if (earlier == buffer.changes.end() || operation.kind != RowKind::kUpdate) {
    buffer.changes.insert_or_assign(std::move(id), std::move(change));
  } else if (earlier->second.kind != RowKind::kDelete) {
    for (const std::string& original : outdated_originals(buffer.form, change.fields)) earlier->second.fields.erase(original);
    for (auto& [name, value] : change.fields) earlier->second.fields[name] = std::move(value);
    earlier->second.must_exist = earlier->second.must_exist || change.must_exist;
  } else if (change.must_exist) {
    report_incomplete(buffer.live_name, kMissingDocument);
  }
}

void IndexTarget::send(const Buffer& buffer) {
  const Index& index = buffer.index;
  std::vector<std::string> puts;
  std::vector<std::string> updates;
  std::vector<std::string> deletes;
  for (const auto& [id, change] : buffer.changes) {
    if (change.kind == RowKind::kDelete) {
      deletes.push_back(id);
    } else if (change.kind == RowKind::kPut) {
      puts.push_back(to_json(change.fields));
    } else if (const auto stored = indexes_.document(index, id)) {
      Document update = change.fields;
      for (const std::string& original : outdated_originals(buffer.form, change.fields)) {
        if (stored->json()[original].exists()) update[original] = "null";
      }
      updates.push_back(to_json(update));
    } else if (change.must_exist) {
      report_incomplete(buffer.live_name, kMissingDocument);
    }
  }
  if (scan_.index == index.name) scan_.has_shifted = true;
  indexes_.replace(index, puts);
  indexes_.merge(index, updates);
  indexes_.remove(index, deletes);
  // An upload creates a missing index, which would hide the loss of the other documents.
  if (open(index.name).created_at != index.created_at) report_incomplete(buffer.live_name, "its index was replaced during a write");
}

void IndexTarget::flush() {
  for (const auto& entry : std::exchange(buffers_, {})) send(entry.second);
}

mirror::RowPage IndexTarget::read(const mirror::Table& table, const mirror::RowQuery& query) {
  const Index index = open(table.name);
  RowForm form(table);
  return query.matches_key && !query.matches.empty() ? read_keys(index, form, query) : scan(index, form, query);
}

// The cursor is the number of keys that were looked up.
mirror::RowPage IndexTarget::read_keys(const Index& index, const RowForm& form, const mirror::RowQuery& query) {
  mirror::RowPage page;
  std::size_t next = offset_of(query.cursor);
  while (next < query.matches.size() && page.rows.size() < query.limit) {
    std::string id = id_of(index, query.matches[next++]);
    if (id.empty() || id != index_characters(id)) continue;
    if (const auto found = indexes_.document(index, id)) page.rows.push_back({.id = std::move(id), .values = form.row_of(found->json())});
  }
  if (next < query.matches.size()) page.cursor = std::to_string(next);
  return page;
}

// Only the owner makes fields filterable, so rows are found by reading the documents. The cursor is an offset.
mirror::RowPage IndexTarget::scan(const Index& index, RowForm& form, const mirror::RowQuery& query) {
  std::string wanted;
  JsonWriter json(wanted);
  json.begin_array();
  for (const std::vector<Field>& match : query.matches) json.raw(to_json(form.document_of(match)));
  json.end_array();
  JsonDocument parsed;
  const JsonValue matches = parsed.parse(wanted);
  const auto is_wanted = [&](JsonValue document) {
    for (const JsonValue match : matches) {
      if (has_values(document, match)) return true;
    }
    return query.matches.empty();
  };
  // The engine asks for a single row also in the middle of a scan.
  const bool is_tracked = use_ == Use::kMirror && query.limit > 1;
  if (is_tracked && query.cursor.empty()) scan_ = {.index = index.name};
  mirror::RowPage page;
  for (std::size_t offset = offset_of(query.cursor);;) {
    const JsonResponse response = indexes_.page(index, offset, query.matches.empty() ? query.limit : kPageDocuments);
    const JsonValue documents = response.json()["results"];
    if (documents.begin() == documents.end()) {
      if (!is_tracked || !std::exchange(scan_.has_shifted, false)) break;
      offset = 0;
    }
    for (const JsonValue document : documents) {
      ++offset;
      std::string id(document[index.primary_key].text());
      if (!is_wanted(document) || (is_tracked && !scan_.returned.insert(id).second)) continue;
      page.rows.push_back({.id = std::move(id), .values = form.row_of(document)});
      if (page.rows.size() < query.limit) continue;
      page.cursor = std::to_string(offset);
      return page;
    }
  }
  if (is_tracked) scan_ = {};
  return page;
}

std::optional<std::string> IndexTarget::read_state(const std::string& key) {
  const auto found = indexes_.document(state_index(), own_id(key));
  return found ? std::optional(std::string(found->json()["value"].text())) : std::nullopt;
}

// The state has the rows of held tables, which a search must not reveal.
void IndexTarget::write_state(const std::string& key, const std::optional<std::string>& value) {
  const Index index = state_index();
  if (!has_state_index_ || !indexes_.find(index.name)) {
    has_state_index_ = false;
    indexes_.create(index);
    indexes_.hide(index);
    has_state_index_ = true;
  }
  const std::string id = own_id(key);
  if (!value) return indexes_.remove(index, {&id, 1});
  std::string document;
  JsonWriter(document).begin_object().key("id").string(id).key("key").string(key).key("value").string(*value).end_object();
  indexes_.replace(index, {&document, 1});
}

}  // namespace sluice::meilisearch_sink
