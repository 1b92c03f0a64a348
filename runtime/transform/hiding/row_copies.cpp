// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/hiding/row_copies.hpp"

#include <algorithm>
#include <array>
#include <ranges>

#include <sluice/change/collections.hpp>

#include "runtime/transform/columns/originals.hpp"
#include "runtime/transform/fields/field_walk.hpp"
#include "runtime/transform/hiding/value_hider.hpp"

namespace sluice::transform {
namespace {

using CopyPlace = RowCopy::Place;

// An envelope may lack these, and a path that starts with one still names no field of the row.
bool is_envelope_member(std::string_view name) {
  constexpr auto kNames = std::to_array<std::string_view>(
      {"before", "after", "source", "op", "ts_ms", "ts_us", "ts_ns", "transaction", "unchanged", "schema", "updateDescription",
       "fullDocument", "fullDocumentBeforeChange", "documentKey", "clusterTime", "wallTime", "lsid", "txnNumber"});
  return std::ranges::count(kNames, name) > 0;
}

// A path, relative to the row.
struct RowField {
  FieldRoute rest{};
  bool is_prefixed = false;  // the path started with the row's place in an envelope

  explicit RowField(Path::Segments route) {
    if (starts_with_names(route, {"payload", "after"}) || starts_with_names(route, {"payload", "fullDocument"})) route = route.subspan(1);
    const auto is_every = [&] { return !route.empty() && route.front().type == Path::Segment::Type::kEvery; };
    is_prefixed = starts_with_names(route, {"after"}) || starts_with_names(route, {"fullDocument"}) || (route.size() > 1 && is_every());
    if (is_prefixed) route = route.subspan(1);
    if (route.size() != 1 || !is_every()) rest.assign(route.begin(), route.end());
  }

  [[nodiscard]] bool is_in_envelope() const { return !is_prefixed && !rest.empty() && is_envelope_member(rest.front().name); }
  [[nodiscard]] Path::Segments in_document() const { return std::span(rest).subspan(starts_with_names(rest, {"doc"}) ? 1 : 0); }
};

class CopyPlanner {
 public:
  CopyPlanner(const HidingStep& step, std::span<const Value> steps, std::size_t index) : step_(step) {
    for (std::size_t i = 0; i < steps.size(); ++i) {
      auto other = i == index ? std::nullopt : HidingStep::read(steps, i);
      if (other && (other->pattern.empty() || other->pattern == step.pattern)) others_.push_back(*std::move(other));
    }
  }

  std::vector<RowCopy> plan() && {
    for (const HidingStep::Field& field : step_.fields) {
      field_ = &field;
      for (const bool is_wrapped : {false, true}) {
        add_copies(field.route, is_wrapped, /*is_former=*/false);
        for (const FieldRoute& former : field.former) add_copies(former, is_wrapped, /*is_former=*/true);
      }
    }
    return std::move(copies_);
  }

 private:
  // Another step that also has this step's path is for other records, and so does not count.
  [[nodiscard]] bool is_left_to_other_step(const FieldRoute& route, bool in_key) const {
    return std::ranges::any_of(others_, [&](const HidingStep& other) {
      if (std::ranges::count(other.fields, field_->route, &HidingStep::Field::route) > 0) return false;
      if (in_key) return std::ranges::any_of(other.key_fields, [&](const FieldRoute& named) { return covers(named, route); });
      return std::ranges::any_of(other.fields,
                                 [&](const auto& named) { return named.route.size() == route.size() && covers(named.route, route); });
    });
  }

  [[nodiscard]] FieldRoute full_route(const FieldRoute& holder, Path::Segments field) const {
    FieldRoute route = next_.is_wrapped ? route_of({"payload"}, holder) : holder;
    route.insert(route.end(), field.begin(), field.end());
    return route;
  }

  void add(CopyPlace place, FieldRoute holder, Path::Segments field) {
    const bool in_key = place == CopyPlace::kRecordKey;
    const FieldRoute route = in_key ? route_of({}, field) : full_route(holder, field);
    const auto is_covered = [&](Path::Segments own) {
      if (field.empty() && !own.empty() && own.back().type == Path::Segment::Type::kEvery) own = own.first(own.size() - 1);
      return covers(own, route) || (in_key && covers(own, route_of({"payload"}, route)));
    };
    if (in_key ? std::ranges::any_of(step_.key_fields, is_covered)
               : std::ranges::any_of(step_.fields, is_covered, &HidingStep::Field::route))
      return;
    if (is_left_to_other_step(route, in_key) || (is_former_ && place == CopyPlace::kNewRow)) return;
    RowCopy copy = next_;
    copy.place = place;
    copy.holder = std::move(holder);
    copy.field = route_of({}, field);
    copy.spares_ids = copy.spares_ids || (field.empty() && (in_key || place == CopyPlace::kDocumentKey));
    const auto is_same = [&](const RowCopy& other) {
      return other.shape == copy.shape && other.is_wrapped == copy.is_wrapped && other.place == place && other.holder == copy.holder &&
             other.field == copy.field && (!other.needs_table || copy.needs_table);
    };
    if (std::ranges::none_of(copies_, is_same)) copies_.push_back(std::move(copy));
  }

  // Starts the copies of one shape. Returns false if the path is meant for another shape, and another step has the path for this one.
  bool begin(RecordShape shape, const FieldRoute& holder, Path::Segments field) {
    next_.shape = shape;
    const FieldRoute route = full_route(holder, field);
    return is_former_ || covers(field_->route, route) || !is_left_to_other_step(route, /*in_key=*/false);
  }

  void add_copies(const FieldRoute& route, bool is_wrapped, bool is_former) {
    const RowField row(route);
    // Removing or replacing a whole row says nothing about the other copies.
    if (row.rest.empty() && step_.pattern.empty()) return;
    is_former_ = is_former;
    next_ = {.is_wrapped = is_wrapped, .needs_table = row.is_prefixed || row.rest.empty(), .index = field_->index};
    const bool is_own_field = !row.is_prefixed && field_->is_added;
    if (begin(RecordShape::kRow, {}, row.rest) && (route.empty() || route.front().type == Path::Segment::Type::kName || row.rest.empty())) {
      add(CopyPlace::kNewRow, {}, row.rest);
      if (!is_own_field) add_key(row.rest);
    }
    if (is_own_field) return;
    next_.needs_table = !row.is_prefixed && row.rest.empty();
    if (!is_wrapped && (begin(RecordShape::kTombstone, route_of({"after"}), row.rest) || row.is_prefixed)) add_tombstone_key(row);
    if (row.is_in_envelope()) return;
    next_.needs_table = false;
    if (!row.is_prefixed && !row.rest.empty()) next_.member = route.front().name;
    add_change_copies(row.rest);
    add_collection_copies(row);
    add_mongo_event_copies(row.rest);
  }

  // The column of an id's type can repeat the id.
  void add_tombstone_key(const RowField& row) {
    add_key(row.rest);
    if (starts_with_names(row.rest, {"doc", "_id"})) add_key(row.in_document());
    if (starts_with_names(row.in_document(), {"_id"})) add_key(route_of({mongodb::kKeyTypeColumn}, row.in_document().subspan(1)));
  }

  void add_key(Path::Segments field) {
    if (hides_key_) add(CopyPlace::kRecordKey, {}, field);
  }

  void add_change_copies(const FieldRoute& field) {
    if (!begin(RecordShape::kChange, route_of({"after"}), field)) return;
    add(CopyPlace::kNewRow, route_of({"after"}), field);
    add(CopyPlace::kOldRow, route_of({"before"}), field);
    add(CopyPlace::kUpdatedFields, route_of({"updateDescription", "updatedFields"}), field);
    add_key(field);
  }

  void add_collection_copies(const RowField& row) {
    const Path::Segments field = row.in_document();
    if (!begin(RecordShape::kCollection, route_of({"after", "doc"}), field)) return;
    add(CopyPlace::kNewRow, route_of({"after", "doc"}), field);
    if (!hides_key_ || (field.empty() ? step_.pattern.empty() : !starts_with_names(field, {"_id"}))) return;
    next_.spares_ids = field.empty();
    for (const std::string_view column : {mongodb::kKeyColumn, mongodb::kKeyTypeColumn}) {
      const FieldRoute id = route_of({column}, field.subspan(field.empty() ? 0 : 1));
      add(CopyPlace::kNewRow, route_of({"after"}), id);
      add(CopyPlace::kOldRow, route_of({"before"}), id);
      add_key(id);
    }
    next_.spares_ids = false;
  }

  void add_mongo_event_copies(const FieldRoute& field) {
    if (!begin(RecordShape::kMongoEvent, route_of({"fullDocument"}), field)) return;
    add(CopyPlace::kNewRow, route_of({"fullDocument"}), field);
    add(CopyPlace::kOldRow, route_of({"fullDocumentBeforeChange"}), field);
    add(CopyPlace::kUpdatedFields, route_of({"updateDescription", "updatedFields"}), field);
    if (hides_key_) add(CopyPlace::kDocumentKey, route_of({"documentKey"}), field);
    add_key(field);
  }

  const HidingStep& step_;
  // Jobs delete a field because the key has it too.
  const bool hides_key_ = step_.kind != HidingStep::Kind::kDelete;
  std::vector<HidingStep> others_;
  std::vector<RowCopy> copies_;
  const HidingStep::Field* field_ = nullptr;
  RowCopy next_;  // what the next copies have in common
  bool is_former_ = false;
};

}  // namespace

RecordShape shape_of(const Value& envelope) {
  if (envelope.find("operationType") != nullptr && (envelope.find("documentKey") != nullptr || envelope.find("fullDocument") != nullptr))
    return RecordShape::kMongoEvent;
  if (envelope.find("op") == nullptr) return RecordShape::kRow;
  const Value* const after = envelope.find("after");
  const Value* const before = envelope.find("before");
  if (after == nullptr && before == nullptr) return RecordShape::kRow;
  const Value* const source = envelope.find("source");
  const Value* const connector = source != nullptr ? source->find("connector") : nullptr;
  // Debezium's `source` names a collection instead.
  const bool is_collection = connector != nullptr && connector->text() == "mongodb" && source->find("table") != nullptr;
  return is_collection ? RecordShape::kCollection : RecordShape::kChange;
}

Value* connect_payload(const Value& value) {
  return value.fields().size() == 2 && value.find("schema") != nullptr ? value.find("payload") : nullptr;
}

bool holds_raw_bson(const Value& envelope) {
  const Value* const after = envelope.find("after");
  return after != nullptr && after->find(mongodb::kBsonColumn) != nullptr;
}

std::vector<RowCopy> row_copies(const HidingStep& step, std::span<const Value> steps, std::size_t index) {
  return CopyPlanner(step, steps, index).plan();
}

std::string column_of(Path::Segments route, const Value& envelope) {
  const RowField row(route);
  if (row.rest.empty() || row.is_in_envelope() || (!row.is_prefixed && envelope.find(route.front().name) != nullptr)) return {};
  return row.rest.front().name;
}

bool hides_in_document(const HidingStep& step) {
  return std::ranges::any_of(step.fields, [&](const HidingStep::Field& field) {
    const RowField row(field.route);
    if (row.rest.empty() || starts_with_names(row.rest, {mongodb::kBsonColumn})) return !step.pattern.empty();
    return !row.is_in_envelope() && !field.is_added;
  });
}

bool needs_json_document(std::span<const Value> steps, std::size_t index) {
  const auto step = HidingStep::read(steps, index);
  const auto names_document = [](const Field& setting) {
    // `rename_fields` and `cast` have their paths as keys.
    const auto is_path = [](const Field& entry) { return settings_mention(Value::string(entry.name), "after.doc"); };
    // A jq program can spell the path in many ways, or search every level.
    const auto has_word = [&](std::string_view word) { return settings_mention(setting.value, word); };
    return has_word("after.doc") || std::ranges::any_of(setting.value.fields(), is_path) ||
           (setting.name == "program" && std::ranges::any_of(std::array{"doc", "walk", "recurse", "paths", ".."}, has_word));
  };
  return (step && hides_in_document(*step)) || std::ranges::any_of(steps[index].fields(), names_document);
}

bool has_nested_field(Value payload, std::string_view name, Arena& arena) {
  if (payload.find(name) != nullptr) return false;
  FieldRoute route;
  for (const auto part : std::views::split(name, '.')) route.push_back({.name = std::string(part.begin(), part.end())});
  const auto has = [&](Value* holder) {
    if (holder == nullptr || route.empty()) return false;
    bool found = false;
    const auto note = [&](FieldMatch& match) -> Result<void> {
      found = found || match.field != nullptr;
      return {};
    };
    return !read_fields(*holder, route, arena, note) || found;
  };
  if (route.size() > 1 && has(&payload)) return true;
  if (Value* const inner = connect_payload(payload)) {
    if (has(inner)) return true;
    payload = *inner;
  }
  const RecordShape shape = shape_of(payload);
  if (shape == RecordShape::kRow || is_envelope_member(name)) return false;
  const Value* const after = payload.find("after");
  if (shape == RecordShape::kCollection && (holds_raw_bson(payload) || (after != nullptr && has(after->find("doc"))))) return true;
  const std::array rows{"after", "before", "fullDocument", "fullDocumentBeforeChange"};
  if (std::ranges::any_of(rows, [&](const char* row) { return has(payload.find(row)); })) return true;
  const Value* const update = payload.find("updateDescription");
  Value* const updated = update != nullptr ? update->find("updatedFields") : nullptr;
  if (updated == nullptr || route.empty()) return false;
  Value copy = updated->clone(arena);
  return ValueHider({}).hide_in_update(copy, route, arena).value_or(true);
}

}  // namespace sluice::transform
