// SPDX-License-Identifier: Apache-2.0
#include "collection_target.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "connectors/lib/cdc/released_checkpoint.hpp"
#include "copied_documents.hpp"
#include "definitions.hpp"
#include "document_json.hpp"
#include "early_deletes.hpp"
#include "native_types.hpp"

namespace sluice::mongodb_sink {
namespace {

using mirror::ColumnChange;
using mirror::Field;
using RowKind = mirror::RowOperation::Kind;

// The ids of the released checkpoints start with a connector key, which has no slash.
Document state_id(const std::string& key) {
  return single("_id", "mirror/" + key);
}

void add_column(Document& document, std::string_view name, const Field& field, const DatePaths& dates) {
  if (field.typed != nullptr) return add_native(document, name, *field.typed);
  document.add(name, field.value, dates.below(field.name));
}

Document with_columns(Document id, const mirror::RowOperation& operation, const DatePaths& dates) {
  const std::span<const Field> values = operation.values;
  const auto own_id = std::ranges::find(values, std::string_view("_id"), &Field::name);
  if (own_id != values.end() && !bson_equal(single("_id", own_id->value).get(), IdForm().id_of(operation.key).get())) {
    reject_record("the column _id differs from the event's key");
  }
  for (const Field& field : values) {
    const bool is_omitted = operation.kind == RowKind::kPut && field.value.is_null() && field.name.starts_with(values::kOriginalPrefix);
    if (field.name != "_id" && !is_omitted) add_column(id, field.name, field, dates);
  }
  return id;
}

// Unlike a path, this reads a name with a dot or a $ literally.
Document get_field(std::string_view name) {
  return single("$getField", single("$literal", name));
}

// An array turns a missing field into null: older documents lack the columns that were added since. All rows have the same names.
Document same_fields(std::span<const std::vector<Field>> rows, const mirror::Table& table, const IdForm& form, const DatePaths& dates) {
  if (rows[0].empty()) reject_record("the event has no column that identifies the old row");
  Document stored;
  for (std::size_t i = 0; i < rows[0].size(); ++i) stored.add(std::to_string(i), get_field(rows[0][i].name));
  Document any;
  for (std::size_t row = 0; row < rows.size(); ++row) {
    Document wanted;
    for (std::size_t i = 0; i < rows[row].size(); ++i) {
      const Field& field = rows[row][i];
      Document literal;
      field.name == "_id" ? form.add_part(literal, "$literal", field, table.columns) : add_column(literal, "$literal", field, dates);
      wanted.add(std::to_string(i), literal);
    }
    bson_append_array(any.get(), std::to_string(row).c_str(), -1, wanted.get());
  }
  return single("$expr", Document(BCON_NEW("$in", "[", BCON_ARRAY(stored.get()), BCON_ARRAY(any.get()), "]")));
}

Document filter_of(const mirror::RowQuery& query, const mirror::Table& table, const IdForm& form, const DatePaths& dates) {
  if (query.matches.empty()) return {};
  if (query.matches_key) {
    std::vector<Document> ids;
    for (const std::vector<Field>& key : query.matches)
      ids.push_back(holds_copied_documents(table) ? id_of_copied_row(key) : form.id_of(key, table.columns));
    return single("_id", any_id_of(ids));
  }
  Document any;
  // The server then reads each document's fields once, and not for each match.
  std::map<std::vector<std::string_view>, std::vector<std::vector<Field>>> by_names;
  for (const std::vector<Field>& match : query.matches) {
    std::vector<std::string_view> names(match.size());
    std::ranges::transform(match, names.begin(), &Field::name);
    by_names[names].push_back(match);
  }
  std::size_t count = 0;
  for (const auto& [names, rows] : by_names) any.add(std::to_string(count++), same_fields(rows, table, form, dates));
  return Document(BCON_NEW("$or", BCON_ARRAY(any.get())));
}

// The pipeline that drops or renames a field.
Document pipeline_of(const ColumnChange& change) {
  Document unset = single("field", single("$literal", change.before.name));
  unset.add("input", "$$ROOT");
  Document result = single("$unsetField", unset);
  if (change.kind == ColumnChange::Kind::kRename) {
    Document set = single("field", single("$literal", change.after.name));
    set.add("input", result);
    set.add("value", get_field(change.before.name));
    result = single("$setField", set);
  }
  return single("0", single("$replaceWith", result));
}

}  // namespace

IdForm CollectionTarget::choose_id_form(const mirror::Table& table, bool is_new) {
  return IdForm::choose(
      client(), settings_, table.live_name(),
      {.columns = table.columns, .has_native_types = table.native_types, .is_new = is_new, .staging = staging_name(table.live_name())});
}

const IdForm& CollectionTarget::id_form(const mirror::Table& table, bool writes) {
  static const IdForm kJsonForm;
  // Both forms are equal for other keys.
  if (!table.columns.empty() && std::ranges::none_of(table.columns, has_native_id)) return kJsonForm;
  const std::string& live = table.live_name();
  if (const auto found = id_forms_.find({live, writes}); found != id_forms_.end()) return found->second;
  id_forms_.erase({live, false});
  IdForm form = writes ? choose_id_form(table, /*is_new=*/false) : IdForm::stored(client(), settings_, live);
  return id_forms_[{live, writes}] = std::move(form);
}

std::string CollectionTarget::name_of(const mirror::SourceName& source) {
  std::string name(source.table);
  if (!name.empty() && !source.schema.empty() && source.schema != "public") name = fmt::format("{}.{}", source.schema, source.table);
  if (!settings_.collection.empty()) {
    const std::string rendered = mirror::render_table_name(template_, source);
    name = plain_names_.applies(rendered, name) ? plain_names_.choose(client(), rendered, name) : rendered;
  }
  if (!settings_.is_target_name(name)) reject_record(fmt::format("\"{}\" cannot be a target collection", name.substr(0, 255)));
  return name;
}

std::optional<mirror::TableFacts> CollectionTarget::inspect(const std::string& table) {
  // The UUID needs a privilege that writing does not.
  Document reply = database_.run(list_request(table, /*with_options=*/true), {kUnauthorized});
  if (reply.integer("code")) reply = database_.run(list_request(table, /*with_options=*/false));
  const auto found = reply.child("cursor.firstBatch.0");
  if (!found) return std::nullopt;
  if (const std::string type = found->text("type"); type == "view" || type == "timeseries") {
    throw TransientError("mongodb.server", fmt::format("{} is a {}", table, type == "view" ? type : "time series collection"),
                         {.hint = "A mirror needs an ordinary collection."});
  }
  const std::string uuid = found->hex("info.uuid");
  return uuid.empty() ? mirror::TableFacts() : mirror::TableFacts{.identity = uuid};
}

void CollectionTarget::create(const mirror::Table& table) {
  plain_names_.create_view(client(), table.name);
  if (table.native_types && table.staging_for.empty()) mark_native_types(client(), settings_, table.name);
  id_forms_.clear();
  if (table.staging_for.empty()) static_cast<void>(choose_id_form(table, /*is_new=*/true));
  waiting_.discard(table.name);
  create_collection(database_, table.name, table.definition);
  context_.resolve_condition("mongodb.collation", table.name);
}

void CollectionTarget::check_definition(const mirror::Table& table) {
  if (!has_other_collation(database_, table.name, table.definition)) return context_.resolve_condition("mongodb.collation", table.name);
  context_.raise_condition(
      {.code = "mongodb.collation",
       .subject = table.name,
       .severity = Severity::kWarning,
       .text = fmt::format("{} has another collation than at the source, so a query can find other documents", table.name),
       .hint = "Drop the collection, and request a snapshot."});
}

void CollectionTarget::check_rename(const mirror::Table& table, const ColumnChange& change) const {
  const auto needs_snapshot = [&](std::string_view reason) {
    throw TransientError(std::string(mirror::kValuesLost),
                         fmt::format("column {} was renamed to {}, which {}", change.before.name, change.after.name, reason),
                         {.hint = "The table needs a snapshot."});
  };
  const bool has_composite_id = std::ranges::count(table.columns, true, &TableColumn::key) > 1;
  if ((change.before.key && has_composite_id) || change.before.name == "_id" || change.after.name == "_id") {
    needs_snapshot("changes the _id of every document");
  }
  if (dates_.below(change.before.name).is_date() != dates_.below(change.after.name).is_date()) {
    needs_snapshot("changes its type, because date_fields has only one of the names");
  }
}

void CollectionTarget::alter(const mirror::Table& table, const ColumnChange& change) {
  if (change.kind == ColumnChange::Kind::kRetype && table.native_types && !are_comparable(change.before.type, change.after.type)) {
    throw TransientError(std::string(mirror::kValuesLost), fmt::format("column {} now needs another BSON type", change.after.name),
                         {.hint = "The table needs a snapshot."});
  }
  if (change.kind == ColumnChange::Kind::kRetype && has_native_id(change.before) != has_native_id(change.after) &&
      IdForm::stored(client(), settings_, table.live_name()).is_native()) {
    throw TransientError(std::string(mirror::kValuesLost), fmt::format("the new type of column {} changes every _id", change.after.name),
                         {.hint = "The table needs a snapshot."});
  }
  if (change.kind == ColumnChange::Kind::kAdd || change.kind == ColumnChange::Kind::kRetype) return;
  if (change.kind == ColumnChange::Kind::kRename) check_rename(table, change);
  const Document pipeline = pipeline_of(change);
  const Document type = single("$type", get_field(change.before.name));
  const Document has_field(BCON_NEW("$ne", "[", BCON_DOCUMENT(type.get()), "missing", "]"));
  database_.for_each_page(table.name, /*only_ids=*/true, [&](std::span<const Document> page) {
    Document filter = single("_id", any_id_of(page));
    filter.add("$expr", has_field);
    const BulkHandle bulk = client().new_bulk(table.name);
    append_update_many(bulk, filter, pipeline);
    database_.throw_if_rejected(client().execute(bulk));
  });
}

void CollectionTarget::rename(const mirror::Table& from, const std::string& to) {
  Document request = single("renameCollection", settings_.database + '.' + from.name);
  request.add("to", settings_.database + '.' + to);
  id_forms_.clear();
  if (const IdForm form = IdForm::stored(client(), settings_, from.name);
      form.is_native() || IdForm::stored(client(), settings_, to).is_native())
    form.store(client(), settings_, to);
  waiting_.discard(from.name);  // a snapshot follows
  plain_names_.drop_view(client(), from.name);
  plain_names_.create_view(client(), to);
  database_.run(std::move(request), {kNamespaceNotFound}, "admin");
}

bool CollectionTarget::copy_documents(const std::string& from, const std::string& to) {
  for (std::vector<Document> page = database_.find(from, {}); !page.empty(); page = database_.find(from, {.after = &page.back()})) {
    const BulkHandle bulk = client().new_bulk(to);
    for (const Document& document : page) append_operation(bulk, Action::kReplace, document);
    const auto rejection = client().execute(bulk);
    if (rejection && rejection->duplicate_key) return false;
    database_.throw_if_rejected(rejection);
  }
  return true;
}

// The collection stays in place, with its indexes, validator, shard key and change streams.
void CollectionTarget::publish(const mirror::Table& staging, bool /*redefines*/) {
  const std::string& live = staging.staging_for;
  if (!inspect(live)) create({.name = live});
  if (holds_copied_documents(staging)) return publish_copied_documents(staging.name, live);
  if (!copy_documents(staging.name, live)) {
    // An outdated document has the unique value of another. $out replaces all documents at once, and keeps indexes and options.
    const Document stage = single("$out", live);
    database_.run(Document(
        BCON_NEW("aggregate", BCON_UTF8(staging.name.c_str()), "pipeline", "[", BCON_DOCUMENT(stage.get()), "]", "cursor", "{", "}")));
    return;
  }
  delete_stale_documents(staging.name, live);
}

// The stale documents go first, because they may have unique values or take the space of a capped collection. The staged ones can still
// conflict with each other, until the changes after the snapshot arrive.
void CollectionTarget::publish_copied_documents(const std::string& staging, const std::string& live) {
  waiting_.discard(live);
  delete_stale_documents(staging, live);
  database_.for_each_page(staging, /*only_ids=*/false, [&](std::span<const Document> page) {
    std::vector<Operation> operations;
    for (const Document& document : page)
      operations.push_back({.action = Action::kReplace, .document = Document(bson_copy(document.get()))});
    waiting_.write(live, operations);
  });
}

void CollectionTarget::delete_stale_documents(const std::string& staging, const std::string& live) {
  database_.for_each_page(live, /*only_ids=*/true, [&](std::span<const Document> page) {
    const std::vector<Document> kept = database_.find(staging, {.filter = single("_id", any_id_of(page)), .only_ids = true});
    if (kept.size() == page.size()) return;
    Document stale = any_id_of(page);
    bson_concat(stale.get(), any_id_of(kept, "$nin").get());
    database_.delete_many(live, single("_id", stale));
  });
}

void CollectionTarget::drop(const mirror::Table& staging) {
  waiting_.discard(staging.name);
  database_.drop(staging.name);
}

std::string CollectionTarget::remove(const mirror::Table& table) {
  if (const std::string view = find_foreign_view(client(), table.name); !view.empty()) return "the view " + view + " depends on it";
  plain_names_.drop_view(client(), table.name);
  drop(table);
  return "";
}

std::vector<mirror::StoredColumn> CollectionTarget::stored_columns(const mirror::Table& table) {
  std::vector<mirror::StoredColumn> stored;
  if (!table.native_types) return stored;
  for (const TableColumn& column : table.columns) {
    if (auto storage = native_storage(column, dates_, /*has_database_text=*/true))
      stored.push_back({.name = column.name, .storage = *std::move(storage), .has_originals = true});
  }
  return stored;
}

Document CollectionTarget::document_of(const mirror::Table& table, const mirror::RowOperation& operation) {
  if (holds_copied_documents(table))
    return operation.kind == RowKind::kDelete ? id_of_copied_row(operation.key) : copied_document(operation);
  Document id =
      operation.key.empty() ? id_from_text(operation.row_id) : id_form(table, /*writes=*/true).id_of(operation.key, table.columns);
  return with_columns(std::move(id), operation, dates_);
}

void CollectionTarget::write(const mirror::Table& table, const mirror::RowOperation& operation) {
  if (operation.kind == RowKind::kClear) {
    flush();
    waiting_.discard(table.name);
    return database_.for_each_page(table.name, /*only_ids=*/true, [&](std::span<const Document> page) {
      database_.delete_many(table.name, single("_id", any_id_of(page)));
    });
  }
  Operation next{.action = Action::kDelete, .document = document_of(table, operation)};
  if (operation.kind == RowKind::kUpdate) {
    next.action = Action::kMerge;
    if (buffers_[table.name].expects_rows == !operation.must_exist) flush();
    buffers_[table.name].expects_rows = operation.must_exist;
  } else if (operation.kind == RowKind::kPut) {
    next.action = operation.change != nullptr && operation.change->expect_new ? Action::kInsert : Action::kReplace;
  }
  Buffer& buffer = buffers_[table.name];
  buffer.table = table.live_name();
  buffer.has_copied_documents = holds_copied_documents(table);
  buffer.operations.push_back(std::move(next));
}

void CollectionTarget::begin() {
  id_forms_.clear();
  waiting_.tend();
}

void CollectionTarget::flush() {
  for (auto& [collection, buffer] : std::exchange(buffers_, {})) {
    if (!buffer.has_copied_documents || !waiting_.concerns(collection, buffer.operations)) {
      send_deletes_early(client(), collection, buffer.operations);
      const std::optional<Rejection> rejection = send(collection, buffer);
      if (!buffer.has_copied_documents || !rejection || !rejection->is_conflict) {
        database_.throw_if_rejected(rejection);
        continue;
      }
    }
    waiting_.write(collection, buffer.operations);
  }
}

std::optional<Rejection> CollectionTarget::send(const std::string& collection, const Buffer& buffer) {
  const auto updates = [](const Operation& o) { return o.action == Action::kReplace || o.action == Action::kMerge; };
  // Each change between inserts and updates starts another command, which waits for the journal.
  bool try_inserts = std::ranges::none_of(buffer.operations, updates);
  for (std::span<const Operation> rest = buffer.operations; !rest.empty(); try_inserts = false) {
    const BulkHandle bulk = client().new_bulk(collection);
    for (const Operation& o : rest) {
      append_operation(bulk, o.action == Action::kInsert && !try_inserts ? Action::kReplace : o.action, o.document);
    }
    const auto rejection = client().execute(bulk);
    const std::size_t done = rejection ? std::min(rejection->index, rest.size()) : rest.size();
    const auto writes = std::ranges::count_if(rest.first(done), [](const Operation& o) { return o.action != Action::kDelete; });
    if (buffer.expects_rows.value_or(false) && client().updated_documents() < writes) {
      report_incomplete(buffer.table, "an update with unchanged TOAST values found no document");
    }
    if (!try_inserts || !rejection || !rejection->duplicate_key) return rejection;
    rest = rest.subspan(done);  // probably a replay
  }
  return std::nullopt;
}

mirror::RowPage CollectionTarget::read(const mirror::Table& table, const mirror::RowQuery& query) {
  const bool is_copy = holds_copied_documents(table);
  const Document after = id_from_text(query.cursor);
  mirror::RowPage page;
  const Database::Query selected{.filter = filter_of(query, table, id_form(table, /*writes=*/false), dates_),
                                 .after = query.cursor.empty() ? nullptr : &after,
                                 .limit = query.limit};
  RowReader reader(table, dates_);
  for (const Document& document : database_.find(table.name, selected)) {
    page.rows.push_back({.id = id_text(document), .values = is_copy ? copied_row(document) : reader.json(document)});
  }
  // A reply has at most 16 MiB, so a short page need not be the last.
  if (!page.rows.empty()) page.cursor = page.rows.back().id;
  return page;
}

std::optional<std::string> CollectionTarget::read_state(const std::string& key) {
  const auto stored = client().find_one(settings_.checkpoint_collection, state_id(key));
  return stored ? std::optional(stored->text("value")) : std::nullopt;
}

void CollectionTarget::write_state(const std::string& key, const std::optional<std::string>& value) {
  Document document = state_id(key);
  if (value && value->size() >= kDocumentBytesMax) throw ConnectorError("mongodb.server", "the mirror's state exceeds 16 MiB: " + key);
  if (value) document.add("value", *value);
  const BulkHandle bulk = client().new_bulk(settings_.checkpoint_collection);
  append_operation(bulk, value ? Action::kReplace : Action::kDelete, document);
  if (const auto rejection = client().execute(bulk))
    throw ConnectorError("mongodb.server", "cannot store the mirror's state: " + rejection->text);
}

std::optional<mirror::Predecessor> CollectionTarget::predecessor(const Assignment& partition) {
  const std::string id = cdc::released_checkpoint_id(context_, partition);
  const auto tracker = client().find_one(settings_.checkpoint_collection, single("_id", id + ":tracker"));
  auto earlier = cdc::read_released_checkpoint(tracker ? tracker->text("state") : "", partition);
  // This document has the position of the last event that must not be repeated.
  const auto checkpoint = client().find_one(settings_.checkpoint_collection, single("_id", id));
  if (!checkpoint) return earlier;
  if (!earlier) earlier.emplace();
  try {
    earlier->applied = AppliedChanges::from_json(checkpoint->text("applied"));
  } catch (const RecordError&) {
    throw ConnectorError("mongodb.server", fmt::format("the checkpoint {} is corrupt", id));
  }
  return earlier;
}

}  // namespace sluice::mongodb_sink
