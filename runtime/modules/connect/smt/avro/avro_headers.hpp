// SPDX-License-Identifier: Apache-2.0
// The output format `avro_headers`, from which s3_sink writes the files of Confluent's AvroFormat.
//
// It drops the record's key and headers. It takes AvroConverter's options `connect.meta.data`, `enhanced.avro.schema.support` (here true by
// default), `scrub.invalid.names` and `allow.optional.map.keys`.
#pragma once

#include "runtime/modules/connect/smt/smt.hpp"

namespace sluice::smt {

inline constexpr std::string_view kAvroHeadersFormat = "avro_headers";

// The result replaces a message's headers with the Avro schema and encoding of its value. The value stays, because an object's name can
// depend on its fields.
[[nodiscard]] std::function<void(Message&)> read_avro_headers_format(Settings& settings);

}  // namespace sluice::smt
