// SPDX-License-Identifier: Apache-2.0
// The compiled configuration of a chain.
#pragma once

#include "runtime/transform/columns/schema_carrier.hpp"
#include "runtime/transform/connect_codec.hpp"
#include "runtime/transform/events/step_events.hpp"
#include "runtime/transform/key_formats.hpp"
#include "runtime/transform/stage.hpp"

namespace sluice::transform {

struct Plan {
  Arena configuration{};  // codecs and steps point into it
  std::unique_ptr<Codec> decoder{};
  ConnectCodec* connect = nullptr;       // the decoder, if it reads connect_json
  std::unique_ptr<StepEvents> events{};  // null without the setting `event`
  std::vector<Stage> stages{};
  Value steps{};  // the configuration of the stages
  std::unique_ptr<Codec> encoder{};
  KeyFormats keys{};
  SchemaCarrier schemas{};
  bool builtin_input = false;
  bool keeps_unmodified = false;  // a payload that no step changed is not encoded again
  bool is_identity = false;       // of payloads; keys may still be converted
  bool tolerates_text = false;    // in a record that is labelled as JSON
  bool keeps_whole_rows = true;
  bool routes = false;
  bool is_stateless = true;
  bool marks_database_text = false;  // the output is JSON whose strings are in PostgreSQL's text format

  void for_each_codec(void (Codec::*action)()) const;
  [[nodiscard]] static Configured<Plan> compile(std::string_view config_json, const ChainOptions& chain);
};

}  // namespace sluice::transform
