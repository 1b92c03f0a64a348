// SPDX-License-Identifier: Apache-2.0
// The keys and values that Lenses' source connectors make from a message.
//
// The input format JsonSimpleConverter has no options, and names each schema after the record's key. The input format MsgKeyConverter is
// Sluice's own. It turns text into Lenses' key, a struct of `topic` and `id`, and takes the option `schema.name`.
#pragma once

#include "runtime/modules/connect/smt/data.hpp"

namespace sluice::smt {

// Infers a schema from one JSON text, as JsonSimpleConverter does. `name` names the outermost struct.
[[nodiscard]] Datum simple_json(std::string_view text, std::string_view name, Arena& arena, SchemaCache& schemas);

// Returns the struct MsgKey. Its id is always "0", which Lenses writes for a message with QoS 0.
[[nodiscard]] Datum message_key(std::string_view topic, std::string_view schema_name, Arena& arena, SchemaCache& schemas);

}  // namespace sluice::smt
