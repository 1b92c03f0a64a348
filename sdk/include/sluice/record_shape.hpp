// SPDX-License-Identifier: Apache-2.0
// What a source's records are. A source declares it in Descriptor::records:
//
//   .records = {.kind = sluice::RecordKind::kRows, .key = "id", .time = "updated_at", .columns = "price: decimal(10,2)"}
#pragma once

#include <cstdint>

namespace sluice {

enum class RecordKind : std::uint8_t {
  kUndeclared,  // `produces` in job.toml decides, or else kObjects
  kBytes,
  kObjects,  // JSON objects that each add to the earlier ones, such as events
  kRows,     // JSON objects that each replace the whole earlier one with their key
  kChanges,  // change events; see change_event.hpp
};

// If `key`, `time` or `columns` is set, SourceWriter::append reads each payload as a JSON object and completes its record. A record whose
// key is missing, or whose time is unreadable, becomes a dead letter. A source whose key depends on its settings declares only the kind.
// The texts must not be null. As std::string_view, they would crash GCC 16.2 in a connector that is a class template.
struct RecordShape {
  RecordKind kind = RecordKind::kUndeclared;
  // The top-level fields of the key, separated by commas. They become the record's key unless it has one, and the primary key of rows.
  const char* key = "";
  // The field with the event time, such as `meta.updated`: RFC 3339 text, in UTC if it has no offset, or seconds, milliseconds,
  // microseconds or nanoseconds since 1970. A record may lack it.
  const char* time = "";
  // Types of fields, separated by commas, as in docs/reference/column-types.md. Sinks infer the other fields' types.
  const char* columns = "";
  // For kRows: the source emits a tombstone for each deleted row. Otherwise `sluice check` notes that deletes are not sent.
  bool deletes = false;
};

}  // namespace sluice
