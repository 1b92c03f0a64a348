// SPDX-License-Identifier: Apache-2.0
// Turns a MongoDB document in Extended JSON into a struct with an inferred schema, as Debezium 3.1's ExtractNewDocumentState does.
#pragma once

#include "runtime/modules/connect/smt/data.hpp"

namespace sluice::smt {

// Parses JSON that may also have the bare numbers NaN and Infinity, which MongoDB's Java driver writes.
[[nodiscard]] Value parse_extended_json(std::string_view text, Arena& arena);

struct MongoDocuments {
  bool arrays_as_structs = false;  // with the fields _0, _1 and so on
  bool has_avro_names = false;     // this also leaves out empty arrays

  // `document` is an object from parse_extended_json(). Documents of the same shape and name get the same schema object.
  // Throws if an array has elements of different types, where a null matches every type.
  [[nodiscard]] Datum to_struct(const Value& document, std::optional<std::string_view> name, Arena& arena, SchemaCache& schemas) const;
};

}  // namespace sluice::smt
