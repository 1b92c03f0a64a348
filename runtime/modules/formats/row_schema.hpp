// SPDX-License-Identifier: Apache-2.0
// Checksums of the row in the schema of Debezium's envelope. They leave out the `source` block, which changes with Debezium's version.
#pragma once

#include <memory>
#include <string>

#include "codec/value/schema.hpp"
#include "runtime/transform/row_schema.hpp"

namespace google::protobuf {
class Descriptor;
}

namespace sluice::format {

// Makes `avro` a RowSchemaReader if `writer` describes an envelope. Defaults and nullability do not count.
[[nodiscard]] std::unique_ptr<Schema> with_row_schema(std::unique_ptr<Schema> avro, const SchemaTexts& writer);
// Empty if `type` is no envelope.
[[nodiscard]] transform::RowSchema protobuf_row_schema(const google::protobuf::Descriptor& type);

}  // namespace sluice::format
