// SPDX-License-Identifier: Apache-2.0
// One single message transform (SMT), and the factory of each class.
#pragma once

#include "runtime/modules/connect/smt/settings.hpp"

namespace sluice::smt {

using HeaderList = std::vector<std::pair<std::string_view, std::string_view>>;

// A record on its way through the transforms.
struct Message {
  Arena& arena;
  SchemaCache& schemas;
  std::string_view topic{};  // the Kafka name
  std::int64_t timestamp_ms = 0;
  std::uint32_t partition = 0;  // these two only in a sink
  std::uint64_t offset = 0;
  Datum key{};
  Datum value{};
  HeaderList headers{};
  bool is_dropped = false;

  // A Sluice header cannot be null, so a null value adds none.
  void add_header(std::string_view name, const Datum& datum) {
    if (!is_null(datum.value)) headers.emplace_back(name, arena.copy(header_text(datum)));
  }
};

// `target` is the message's key for a $Key class, and otherwise its value.
using Smt = std::function<void(Datum& target, Message& message)>;

struct SmtClass {
  std::string_view name;
  Smt (*make)(Settings&);
  bool has_sides = false;      // the name needs $Key or $Value
  std::string_view package{};  // if it differs from that of its list
};
using SmtClasses = std::vector<SmtClass>;

// The first three are in org.apache.kafka.connect.transforms, and the last in io.debezium.transforms.
[[nodiscard]] SmtClasses field_smts();
[[nodiscard]] SmtClasses value_smts();
[[nodiscard]] SmtClasses record_smts();
[[nodiscard]] SmtClasses debezium_smts();
[[nodiscard]] Smt make_event_router(Settings& settings);
[[nodiscard]] Smt make_flatten(std::string_view delimiter);

[[nodiscard]] inline bool is_debezium_envelope(const Datum& datum) {
  return datum.schema != nullptr && datum.schema->name.value_or("").ends_with(".Envelope");
}

using Predicate = std::function<bool(const Message&)>;
[[nodiscard]] Predicate read_predicate(Settings& settings);

}  // namespace sluice::smt
