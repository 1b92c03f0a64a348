// SPDX-License-Identifier: Apache-2.0
// The places where each kind of record holds a field of its row. A new envelope needs an entry here.
#pragma once

#include "runtime/transform/hiding/hiding_step.hpp"

namespace sluice::transform {

enum class RecordShape : std::uint8_t {
  kRow,
  kTombstone,
  kChange,      // Sluice's or Debezium's envelope
  kCollection,  // Sluice's envelope around a MongoDB document
  kMongoEvent,  // MongoDB's own change event
};

// `envelope` is a payload without Connect's wrapper.
[[nodiscard]] RecordShape shape_of(const Value& envelope);
// The member `payload` if the value has Connect's wrapper, or else null.
[[nodiscard]] Value* connect_payload(const Value& value);
// Whether the event holds its document as BSON, in which no path finds a field.
[[nodiscard]] bool holds_raw_bson(const Value& envelope);

struct RowCopy {
  enum class Place : std::uint8_t {
    kNewRow,
    kOldRow,
    kUpdatedFields,  // its names are MongoDB's dotted paths
    kDocumentKey,    // the event's `_id` repeats it
    kRecordKey,      // and the headers of a key change
  };

  RecordShape shape = RecordShape::kRow;
  bool is_wrapped = false;
  Place place = Place::kNewRow;
  FieldRoute holder{};        // from the envelope
  FieldRoute field{};         // from the holder, or from the key
  bool needs_table = false;   // it applies only to a record that a database source has written
  bool spares_ids = false;    // a pattern over a whole row has reached the key
  std::string_view member{};  // it does not apply to an envelope that has this member, because the path names that
  std::size_t index = 0;      // of the path in the step's `fields`
};

// The copies of the fields that steps[index] hides, except those that a path of the chain names itself. The result points into `step`.
[[nodiscard]] std::vector<RowCopy> row_copies(const HidingStep& step, std::span<const Value> steps, std::size_t index);

// The column of the row that a path starts in. Empty if the path names a part of the envelope.
[[nodiscard]] std::string column_of(Path::Segments route, const Value& envelope);

// Whether one of the step's paths reaches into the document of a MongoDB mirror.
[[nodiscard]] bool hides_in_document(const HidingStep& step);
// Whether steps[index] would miss its field if the document is BSON.
[[nodiscard]] bool needs_json_document(std::span<const Value> steps, std::size_t index);

// Whether the payload has this field only where a look at its top level misses it: in a change event's rows, or under a dotted path.
[[nodiscard]] bool has_nested_field(Value payload, std::string_view name, Arena& arena);

}  // namespace sluice::transform
