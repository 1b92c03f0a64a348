// SPDX-License-Identifier: Apache-2.0
// The form of decoded values in a document's _source, and the way back to the form of change events.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include <sluice/json_writer.hpp>
#include <sluice/mirror/table_target.hpp>
#include <sluice/values/decoder.hpp>

namespace sluice::elasticsearch_sink {

// A decimal that a double holds. It keeps its spelling, such as 9.50.
[[nodiscard]] values::Storage decimal_storage();
[[nodiscard]] values::Storage unsigned_storage();
// The sink chooses the first, and the owner the others.
enum class JsonField : std::uint8_t { kMembers, kFlat, kOther };
// The first two take only objects, so any other value becomes the member _sluice_value of one.
[[nodiscard]] values::Storage json_storage(JsonField field);

// Writes Field::typed where it is set. Only a partial document has originals that are null.
void append_typed_document(std::span<const mirror::Field> fields, bool is_partial, std::string& out);
// True if a stored value equals a decoded one.
[[nodiscard]] bool is_same_value(JsonValue stored, const values::Value& value);

class EventForm {
 public:
  // Converts a stored document.
  [[nodiscard]] std::string row(std::string_view source, std::span<const mirror::StoredColumn> columns);
  // Gives a key one spelling and order, whether it comes from an event or from a document. The result is valid until the next call.
  [[nodiscard]] JsonValue key(std::span<const mirror::Field> fields, std::span<const TableColumn> columns);

 private:
  void write_stored(JsonValue stored, const values::Storage& storage, JsonWriter& json);
  void append_key_part(JsonValue part, const Type& type, std::string& out);

  JsonDocument document_;
  values::Decoder decoder_;
  values::Value value_;
};

}  // namespace sluice::elasticsearch_sink
