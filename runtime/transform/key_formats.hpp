// SPDX-License-Identifier: Apache-2.0
// Decodes and encodes record keys with the codecs of payloads.
#pragma once

#include "runtime/transform/event.hpp"

namespace sluice::transform {

// A record without a key never reaches a codec. A tombstone's key does.
struct KeyFormats {
  std::unique_ptr<Codec> decoder{};  // null without input_key_format: the key is text or bytes
  std::unique_ptr<Codec> encoder{};  // null without output_key_format
  bool keeps_unmodified = false;     // a key that no step changed keeps its bytes

  // Sets $key. A key that decodes to null becomes no key.
  [[nodiscard]] Result<void> decode(Event& event, Arena& arena) const;
  // Sets the key of `output`, after Event::store_metadata.
  [[nodiscard]] Result<void> encode(const Event& event, Output& output, Arena& arena) const;
};

// Removes the header in which `codec` finds a schema id. The id would not describe the bytes that the chain writes. `codec` may be null.
[[nodiscard]] Result<void> drop_schema_header(const Codec* codec, RecordView& record, Arena& arena);

}  // namespace sluice::transform
