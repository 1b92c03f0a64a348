// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/hiding/field_copies.hpp"

#include <algorithm>
#include <array>

#include <sluice/change/headers.hpp>

#include "codec/value/json.hpp"
#include "runtime/changes/records.hpp"
#include "runtime/transform/columns/originals.hpp"
#include "runtime/transform/fields/field_walk.hpp"
#include "runtime/transform/fields/field_watch.hpp"
#include "sdk/src/hidden_key.hpp"

namespace sluice::transform {
namespace {

constexpr const char* kUndecidedKey =
    "the change lacks a field that `when` tests, so the step cannot tell whether to hide the key; test only the key or the table, or "
    "make the source send whole rows, as with REPLICA IDENTITY FULL";

Value* member_at(Value& start, Path::Segments names) {
  Value* at = &start;
  for (std::size_t i = 0; at != nullptr && i < names.size(); ++i) at = at->find(names[i].name);
  return at;
}

// The record's current key or header, without loading the metadata. An empty name stands for the key.
std::string_view current_metadata(const Event& event, std::string_view header) {
  if (event.loaded_metadata.is(Kind::kNull))
    return as_text((header.empty() ? event.source->key : event.source->headers.find(header)).value_or(Bytes()));
  const Value* found = event.loaded_metadata.find(header.empty() ? "key" : "headers");
  if (found != nullptr && !header.empty()) found = found->find(header);
  return found != nullptr ? found->text() : std::string_view();
}

bool comes_from_table(const Event& event) {
  const RecordView& record = *event.source;
  return !event.outbox_message && (event.unwrapped || changes::is_captured(record) || record.headers.find(cdc::kColumnsHeader));
}

// A new object with the fields of `first`, and those of `second` that it lacks.
Value merged_objects(const Value& first, const Value& second, Arena& arena) {
  Value merged = Value::object();
  for (const Field& field : second.fields()) merged.append(arena, field.name, field.value);
  for (const Field& field : first.fields()) merged.append(arena, field.name, field.value);
  merged.merge_duplicates();
  return merged;
}

Value parsed_or_same(const Value* value, Arena& arena) {
  return value == nullptr ? Value() : parse_embedded(*value, arena).value_or(std::nullopt).value_or(*value);
}

// The envelope of a tombstone's delete event, as far as the headers tell it.
Value envelope_of_tombstone(const RecordView& tombstone, const Value& key, Arena& arena) {
  const auto table = changes::table_mention(tombstone);
  const Value described = table ? parse_json(table->header, arena).value_or(Value()) : Value();
  Value source = Value::object();
  for (const auto& [name, member] : {std::pair("schema", "schema"), std::pair("table", "name")}) {
    if (const Value* const value = described.find(member)) source.append(arena, name, *value);
  }
  Value envelope = Value::object();
  envelope.append(arena, "op", Value::string("d"));
  envelope.append(arena, "source", source);
  envelope.append(arena, "before", key);
  return envelope;
}

Value key_columns(const Value* key, Arena& arena) {
  const Value parsed = parsed_or_same(key, arena);
  const Value* const inner = connect_payload(parsed);
  return inner != nullptr ? *inner : parsed;
}

std::string_view changed_column(const Value& old_key, const Value& key) {
  for (const Field& column : old_key.fields()) {
    const Value* const value = key.find(column.name);
    if (!column.name.empty() && (value == nullptr || !is_same_content(column.value, *value))) return column.name;
  }
  return "*";
}

// True unless the record describes its table without that column.
bool may_have_column(const Event& event, const std::string& name) {
  for (const std::string_view header : {cdc::kColumnsHeader, cdc::kConnectColumnsHeader, cdc::kTableSchemaHeader}) {
    if (const std::string_view columns = current_metadata(event, header); !columns.empty()) return columns.contains('"' + name + '"');
  }
  return true;
}

// Debezium fills the columns that an old row lacks with null or zero.
bool is_padded(const Value& old_row, const Value& key) {
  return std::ranges::all_of(old_row.fields(), [&](const Field& column) {
    const std::string_view text = column.value.text();
    return key.find(column.name) != nullptr || text.empty() || text == "0" || text == "false";
  });
}

// The SQL sinks would create a polled table with the key in this header.
void remove_key_from_columns(Value& header, Arena& arena) {
  constexpr std::array<std::size_t, 2> kKeyItems{2, 6};
  const Value columns = parsed_or_same(&header, arena);
  for (const Field& column : columns.fields()) {
    for (const std::size_t item : kKeyItems) {
      if (item < column.value.items().size()) column.value.items()[item] = Value::number("0");
    }
  }
  header = columns;
}

}  // namespace

// One event, while its copies are hidden.
struct FieldCopies::Visit {
  Event& event;
  Arena& arena;
  Value envelope{};
  RecordShape shape = RecordShape::kRow;
  bool is_wrapped = false;
  bool hides_new = true;
  bool hides_old = true;
  std::optional<bool> hides_key = true;  // empty if the record does not decide the step's condition
  bool has_changed_payload = false;

  // Whether the table's row may have a value in this column although `row` does not show it.
  [[nodiscard]] bool omits(const Value& row, bool is_old, const std::string& column) const {
    if (shape == RecordShape::kCollection) return row.find("doc") == nullptr && row.find(column) == nullptr;
    if (row.is(Kind::kNull)) return may_have_column(event, column);
    if (!is_old || shape == RecordShape::kMongoEvent) return false;
    if (shape == RecordShape::kTombstone || changes::describes_table(*event.source))
      return row.find(column) == nullptr && may_have_column(event, column);
    const Value key = key_columns(event.metadata(arena).find("key"), arena);
    return key.is(Kind::kObject) && key.find(column) == nullptr && row.find(column) != nullptr && is_padded(row, key);
  }

  // Tests the condition with `row` as the new row, which each form of a path then finds. Empty if it is undecided.
  [[nodiscard]] std::optional<bool> decide(const Condition& when, const Value& around, Value row, bool is_old) const {
    if (shape == RecordShape::kCollection) row = merged_objects(row, parsed_or_same(row.find("doc"), arena), arena);
    Value rows = Value::object();
    for (const std::string_view name : {"after", "fullDocument"}) rows.append(arena, name, row);
    const Value unwrapped = merged_objects(rows, around, arena);
    Event view = event;
    view.value = merged_objects(unwrapped, row, arena);
    if (is_wrapped || row.find("payload") == nullptr) view.value.set(arena, "payload", unwrapped);
    view.tombstone = false;
    view.modified = true;
    const auto holds = when.evaluate(view, arena, [&](const Path& path) {
      if (!path.in_payload()) return false;
      if (shape == RecordShape::kTombstone && path.peek(view, arena) != nullptr) return false;
      const std::string column = column_of(path.segments(), unwrapped);
      return column.empty() ? shape == RecordShape::kTombstone : omits(row, is_old, column);
    });
    return holds ? std::optional(*holds) : std::nullopt;
  }

  // A field is hidden where the condition is undecided.
  void apply_condition(const Condition& when) {
    if (when.payload_paths().empty() || (shape == RecordShape::kRow && !is_wrapped)) return;
    if (shape == RecordShape::kTombstone) {
      // It must get the same key as the delete event before it.
      const Value key = key_columns(event.metadata(arena).find("key"), arena);
      if (!when.tests_tombstone()) hides_key = decide(when, envelope_of_tombstone(*event.source, key, arena), key, /*is_old=*/true);
      return;
    }
    const bool is_mongo = shape == RecordShape::kMongoEvent;
    const Value new_row = shape == RecordShape::kRow ? envelope : parsed_or_same(envelope.find(is_mongo ? "fullDocument" : "after"), arena);
    const Value old_row = parsed_or_same(envelope.find(is_mongo ? "fullDocumentBeforeChange" : "before"), arena);
    const bool is_selected = hides_new;
    const auto is_missing = [&](const Path& path) { return path.peek(event, arena) == nullptr; };
    if (std::ranges::any_of(when.payload_paths(), is_missing)) hides_key = decide(when, envelope, new_row, /*is_old=*/false);
    hides_new = hides_old = hides_key.value_or(true);
    // Without a key, a sink finds the row by the old values, which must be the ones that it has stored.
    if (shape == RecordShape::kRow || old_row.is(Kind::kNull) || (hides_key.value_or(false) && event.source->key)) return;
    const auto of_old_row = decide(when, envelope, old_row, /*is_old=*/true);
    hides_old = of_old_row.value_or(true);
    if (!new_row.is(Kind::kNull)) return;
    if (const Value* const update = envelope.find("updateDescription"); update == nullptr || update->is(Kind::kNull))
      hides_new = hides_old || hides_key.value_or(is_selected);
    hides_key = of_old_row;
  }

  [[nodiscard]] bool includes(const RowCopy& copy) const {
    if (copy.shape != shape || copy.is_wrapped != is_wrapped || (copy.needs_table && !comes_from_table(event))) return false;
    if (!copy.member.empty() && envelope.find(copy.member) != nullptr) return false;
    if (copy.place == RowCopy::Place::kRecordKey || copy.place == RowCopy::Place::kDocumentKey) return hides_key.value_or(true);
    return copy.place == RowCopy::Place::kOldRow ? hides_old : hides_new;
  }
};

FieldCopies::FieldCopies(HidingStep step, Context context)
    : step_(std::move(step)),
      context_(std::move(context)),
      hider_(context_.replace),
      id_hider_(sparing_ids(context_.replace)),
      copies_(row_copies(step_, context_.steps, context_.index)),
      hides_in_document_(hides_in_document(step_)) {
  if (std::ranges::any_of(copies_, &RowCopy::spares_ids)) row_pattern_.emplace(for_re2(step_.pattern), RE2::Quiet);
}

Result<void> FieldCopies::apply(Step& step, const Condition* when, bool is_selected, Event& event, Arena& arena, Events& out) const {
  SLUICE_TRY(is_selected, hide_copies(when, is_selected, event, arena));
  if (!is_selected) {
    out.push_back(event);
    return {};
  }
  if (step_.kind == HidingStep::Kind::kDelete || event.tombstone) return step.apply(event, arena, out);
  SLUICE_CHECK(hide_in_lines(event, arena));
  // The step may add the event's origin from these, so they change after it.
  const std::vector<BareCopy> bare = bare_copies(event);
  SLUICE_CHECK(step.apply(event, arena, out));
  for (const BareCopy& copy : bare) hide_bare_copy(copy, out.back(), arena);
  return row_pattern_ ? restore_ids(out.back(), arena) : Result<void>();
}

// A sink stores a row under the row's id, and deletes it by the key's. A pattern that matches a whole id is meant for it.
Result<void> FieldCopies::restore_ids(Event& event, Arena& arena) const {
  if (!comes_from_table(event) || !RE2::PartialMatch(for_re2(current_metadata(event, {})), generated_id())) return {};
  Value* const inner = connect_payload(event.value);
  Value& envelope = inner != nullptr ? *inner : event.value;
  const RecordShape shape = shape_of(envelope);
  const Value key = key_columns(event.metadata(arena).find("key"), arena);
  for (const Field& id : key.fields()) {
    if (!RE2::FullMatch(for_re2(id.value.text()), generated_id())) continue;
    Value masked = id.value;
    SLUICE_CHECK(context_.replace(masked, arena));
    for (Value* const row : {shape == RecordShape::kRow ? &envelope : envelope.find("after"), envelope.find("before")}) {
      Value* const own = row != nullptr ? row->find(id.name) : nullptr;
      if (own == nullptr || own->text() != masked.text()) continue;
      if (shape == RecordShape::kCollection || !RE2::FullMatch(for_re2(id.value.text()), *row_pattern_)) {
        *own = id.value;
      } else if (!step_.key_is_replaced_earlier) {
        note_changed_key(event, id.name, shape == RecordShape::kRow, arena);
      }
    }
  }
  return {};
}

Result<bool> FieldCopies::hide_copies(const Condition* when, bool is_selected, Event& event, Arena& arena) const {
  Value* const inner = connect_payload(event.value);
  std::optional<Value> parsed;
  if (inner != nullptr) {
    SLUICE_TRY(parsed, parse_embedded(*inner, arena));
  }
  Value& payload = inner != nullptr ? *inner : event.value;
  Visit visit{.event = event, .arena = arena, .envelope = parsed.value_or(payload), .is_wrapped = inner != nullptr};
  visit.shape = event.tombstone ? RecordShape::kTombstone : shape_of(visit.envelope);
  visit.hides_key = visit.hides_new = visit.hides_old = is_selected;
  if (visit.shape == RecordShape::kCollection && hides_in_document_ && holds_raw_bson(visit.envelope))
    return fail(Errc::kDecode, "the step cannot reach the fields of a document in BSON; set `raw_bson = false` on the source");
  if (when != nullptr) {
    visit.apply_condition(*when);
    // A tombstone shows neither the row nor the database, but the delete event before it does.
    const std::string_view key = as_text(event.source->key.value_or(Bytes()));
    if (event.tombstone && !visit.hides_key && key == previous_key_) visit.hides_key = hid_previous_key_;
    previous_key_ = key;
    hid_previous_key_ = visit.shape == RecordShape::kRow || event.tombstone ? std::nullopt : visit.hides_key;
  }
  for (const RowCopy& copy : copies_) {
    if (visit.includes(copy)) SLUICE_CHECK(hide_copy(copy, visit));
  }
  if (!visit.has_changed_payload) return visit.hides_new;
  event.modified = true;
  payload = visit.envelope;
  if (parsed) SLUICE_CHECK(store_embedded(visit.envelope, payload, arena));
  return visit.hides_new;
}

Result<void> FieldCopies::hide_copy(const RowCopy& copy, Visit& visit) const {
  if (copy.place == RowCopy::Place::kRecordKey) return hide_in_keys(copy, visit);
  Value* const holder = member_at(visit.envelope, copy.holder);
  if (holder == nullptr) return {};
  SLUICE_TRY(const bool changed, copy.place == RowCopy::Place::kUpdatedFields ? hider_.hide_in_update(*holder, copy.field, visit.arena)
                                                                              : hider_of(copy).hide(*holder, copy.field, visit.arena));
  if (!changed) return {};
  if (copy.place == RowCopy::Place::kDocumentKey && !visit.hides_key) return fail(Errc::kDecode, kUndecidedKey);
  visit.has_changed_payload = true;
  context_.watches.at(copy.index)->found();
  // It is a resume token or a copied document's id, and both contain the document's key.
  if (Value* const id = copy.place == RowCopy::Place::kDocumentKey ? visit.envelope.find("_id") : nullptr)
    SLUICE_CHECK(hider_.hide(*id, {}, visit.arena));
  return {};
}

Result<bool> FieldCopies::hide_in_key(Value& key, const RowCopy& copy, const Visit& visit) const {
  const Path::Segments field = copy.field;
  std::vector<FieldRoute> routes{route_of({}, field)};
  // The members come first, because a pattern over the whole text may leave invalid JSON.
  if (field.empty()) routes.insert(routes.begin(), FieldRoute{{.type = Path::Segment::Type::kEvery}});
  if (!field.empty() && (key.text().contains(R"("schema")") || connect_payload(key) != nullptr))
    routes.push_back(route_of({"payload"}, field));
  // Debezium's key of a document is {"id": …}.
  if (starts_with_names(field, {"_id"}) && visit.shape != RecordShape::kRow && !comes_from_table(visit.event)) {
    routes.push_back(route_of({"id"}, field.subspan(1)));
    routes.push_back(route_of({"payload", "id"}, field.subspan(1)));
  }
  bool changed = false;
  for (const FieldRoute& route : routes) {
    SLUICE_TRY(const bool found, hider_of(copy).hide(key, route, visit.arena));
    changed = changed || found;
  }
  return changed;
}

Result<void> FieldCopies::hide_in_keys(const RowCopy& copy, const Visit& visit) const {
  Event& event = visit.event;
  if (event.loaded_metadata.is(Kind::kNull)) {
    const std::string_view key = current_metadata(event, {});
    if (key.empty() || (!may_hold_field(key, copy.field) && !starts_with_names(copy.field, {"_id"}))) return {};
  }
  Value& metadata = event.metadata(visit.arena);
  const Value* const headers = metadata.find("headers");
  for (Field& header : headers != nullptr ? headers->fields() : std::span<Field>()) {
    if (changes::is_other_key_header(header.name)) SLUICE_CHECK(hide_in_key(header.value, copy, visit));
  }
  Value* const key = step_.key_is_replaced_earlier ? nullptr : metadata.find("key");
  if (key == nullptr) return {};
  const Value old_key = key->clone(visit.arena);
  SLUICE_TRY(const bool changed, hide_in_key(*key, copy, visit));
  if (!changed) return {};
  if (!visit.hides_key && !event.tombstone) return fail(Errc::kDecode, kUndecidedKey);
  const std::string_view column = changed_column(key_columns(&old_key, visit.arena), key_columns(key, visit.arena));
  // A tombstone never has the row, so failing it would stop every mirror, which reads only the delete event.
  visit.hides_key ? note_changed_key(event, column, visit.shape == RecordShape::kRow, visit.arena)
                  : give_up_key(event, column, /*is_row=*/false, visit.arena);
  return {};
}

// Masked keys are no longer distinct, so a sink would merge their rows.
void FieldCopies::note_changed_key(Event& event, std::string_view column, bool is_row, Arena& arena) const {
  if (step_.kind != HidingStep::Kind::kHash && !step_.key_is_replaced_later) return give_up_key(event, column, is_row, arena);
  has_changed_key_ = has_changed_key_ || !step_.key_is_replaced_later || step_.key_is_read_later;
}

// A sink would take the record for one of a table without a key. The header makes it reject the record instead.
void FieldCopies::give_up_key(Event& event, std::string_view column, bool is_row, Arena& arena) const {
  Value& metadata = event.metadata(arena);
  if (!step_.key_is_read_later) metadata.set(arena, "key", {});
  Value* const headers = metadata.find("headers");
  if (headers == nullptr || !headers->is(Kind::kObject)) return;
  if (!step_.key_is_replaced_later) headers->set(arena, detail::kHiddenKeyHeader, Value::string(column));
  if (Value* const columns = is_row ? headers->find(cdc::kColumnsHeader) : nullptr) remove_key_from_columns(*columns, arena);
}

Result<void> FieldCopies::hide_in_lines(Event& event, Arena& arena) const {
  for (const HidingStep::Line& kept : step_.lines) {
    const auto is_hidden = [&](const HidingStep::Field& field) { return covers(field.route, kept.text); };
    if (std::ranges::any_of(step_.fields, is_hidden)) continue;
    const auto hide_line = [&](FieldMatch& line) -> Result<void> {
      const bool is_json = line.value.is_container() || parse_embedded(line.value, arena).value_or(std::nullopt).has_value();
      for (const HidingStep::Field& field : step_.fields) {
        const FieldRoute& parsed = field.former.empty() ? field.route : field.former.back();
        if (field.is_added || !covers(kept.result, parsed)) continue;
        if (is_json) {
          SLUICE_CHECK(hider_.hide(line.value, std::span(parsed).subspan(kept.result.size()), arena));
          continue;
        }
        const auto replace = [&](FieldMatch& match) -> Result<void> {
          SLUICE_CHECK(hider_.hide_in_line(line.value, match.value, arena));
          return {};
        };
        SLUICE_CHECK(read_fields(event.value, field.route, arena, replace, Path::Matches::kWithFlattened));
      }
      return {};
    };
    SLUICE_CHECK(edit_fields(event.value, kept.text, arena, hide_line));
  }
  return {};
}

std::vector<FieldCopies::BareCopy> FieldCopies::bare_copies(const Event& event) const {
  std::vector<BareCopy> copies;
  const bool may_edit_key = step_.key_fields.empty() && !step_.key_is_replaced_earlier;
  for (const HidingStep::Field& field : step_.fields) {
    const FieldRoute& original = field.former.empty() ? field.route : field.former.back();
    if (field.route.size() != 1 || original.size() != 1) continue;
    const std::string& name = original.front().name;
    auto header = context_.events != nullptr ? context_.events->of_topic(event.source_topic).origin_header_of(name) : std::nullopt;
    const Value* const own = event.value.find(field.route.front().name);
    // A source that keys its rows by one field says so in their description.
    if (!header && own != nullptr && own->text() == current_metadata(event, {}) &&
        current_metadata(event, cdc::kTableSchemaHeader).starts_with("key(\"" + name + "\")"))
      header.emplace();
    if (!header) continue;
    if (header->empty() && !current_metadata(event, kSourceKeyHeader).empty()) header = kSourceKeyHeader;
    if ((own == nullptr || own->text() == current_metadata(event, *header)) && (may_edit_key || !header->empty()))
      copies.push_back({&field, *header});
  }
  return copies;
}

void FieldCopies::hide_bare_copy(const BareCopy& copy, Event& event, Arena& arena) const {
  const Value* const hidden = event.value.find(copy.field->route.front().name);
  if (hidden == nullptr || hidden->text() == current_metadata(event, copy.header)) return;
  Value& metadata = event.metadata(arena);
  if (copy.header.empty()) {
    metadata.set(arena, "key", *hidden);
    note_changed_key(event, copy.field->route.front().name, /*is_row=*/true, arena);
  } else if (const Value* const headers = metadata.find("headers")) {
    for (Field& header : headers->fields()) {
      if (header.name == copy.header) header.value = *hidden;
    }
  }
}

}  // namespace sluice::transform
