// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/transform/event.hpp"

namespace sluice::transform {

// The codec of the format connect_json.
class ConnectCodec : public Codec {
 public:
  // Like decode(), for a parsed document, which it edits in place.
  [[nodiscard]] virtual Result<Value> convert(const Value& document, Arena& arena) = 0;
  // Converts the key if it is a {schema, payload} document.
  [[nodiscard]] virtual Result<void> convert_key(Event& event, Arena& arena) = 0;
  // `event` holds the last result of decode() or convert(). If that is the change of a row, this adds kConnectColumnsHeader, and gives
  // the key and the other key of a key change the row's value formats.
  virtual void describe_change(Event& event, Arena& arena) = 0;
};

}  // namespace sluice::transform
