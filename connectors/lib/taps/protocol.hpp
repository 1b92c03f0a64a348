// SPDX-License-Identifier: Apache-2.0
// The part of a source that differs between Singer and Airbyte. It does no I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <sluice/change/table.hpp>
#include <sluice/context.hpp>

#include "connectors/lib/process/process_group.hpp"
#include "connectors/lib/taps/json_text.hpp"
#include "connectors/lib/taps/streams.hpp"

namespace sluice::taps {

struct TapRecord {
  std::string topic = {};
  std::optional<std::string> key = {};
  std::optional<std::string> payload = {};
  std::vector<std::pair<std::string_view, std::string>> headers = {};  // the names are constants
  std::int64_t time_us = 0;
  bool is_ordered = false;  // goes to the topic's first partition
};

// A stream as one run delivers it.
struct Feed {
  std::string id = {};  // Stream::name, or the name in the messages if the catalog lacks the stream
  std::string schema = {};
  std::string table = {};
  std::string topic = {};
  KeyFields key = {};
  FieldNames excluded = {};
  Extent extent = Extent::kChanges;
  bool from_start = false;       // the program got no position for the stream
  bool seems_whole = false;      // it got one, but nothing shows that this limits the rows
  bool omits_unchanged = false;  // a row of a database's log may lack large values that did not change

  // Set by describe_feed.
  std::vector<TableColumn> columns = {};
  std::string table_schema = {};  // the value of cdc::kTableSchemaHeader; empty if neither a type nor the key is known
  std::uint64_t revision = 0;

  [[nodiscard]] std::string name() const { return schema.empty() ? table : schema + '.' + table; }
};

// Receives what a protocol finds in the messages. Texts need no masking.
class Listener {
 public:
  Listener() = default;
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;
  virtual ~Listener() = default;

  virtual void record(TapRecord record) = 0;
  // `record` has the row's payload, its time and the protocol's own headers. `version` is empty unless activated() may name it.
  virtual void row(const Feed& feed, JsonValue data, TapRecord record, std::string_view version) = 0;
  // Only the rows of this version exist.
  virtual void activated(const Feed& feed, std::string_view version) = 0;
  // The run has ended, and has read the stream to its end.
  virtual void completed(const Feed& feed) = 0;
  // Protocol::state() has changed, and holds once the records so far are stored.
  virtual void state_changed() = 0;
  virtual void log(LogLevel level, std::string_view text) = 0;
  virtual void warn(Condition warning) = 0;
  // For records that no later run may read again. The warning is stored with the state, until an operator clears it.
  virtual void warn_of_records(Condition warning) = 0;
  virtual void clear_warning(const std::string& code, const std::string& subject) = 0;
  virtual void replace_config(std::string json) = 0;
};

// What follows the command. The config file is added to it.
struct Call {
  std::vector<std::string> arguments = {};
  std::vector<ProcessSpec::File> files = {};
};

// A function that reads the program's output throws an OutcomeError if the output is invalid.
class Protocol {
 public:
  Protocol() = default;
  Protocol(const Protocol&) = delete;
  Protocol& operator=(const Protocol&) = delete;
  virtual ~Protocol() = default;

  // Throws FatalError unless `state` is a result of state().
  virtual void restore(JsonValue state) = 0;
  // A JSON object. The caller adds members of its own.
  [[nodiscard]] virtual std::string state() const = 0;

  // Returns nothing if the program has no discovery.
  [[nodiscard]] virtual std::optional<Call> begin_discovery() = 0;
  // Whether discovery prints one document over any number of lines, which read() then receives as one message.
  [[nodiscard]] virtual bool catalog_is_document() const = 0;
  // The streams of the latest catalog, or an empty list.
  [[nodiscard]] virtual std::vector<Stream> streams() const = 0;
  // `streams` is the result of streams() with the settings applied. Fills in the modes. Throws FatalError if a stream lacks its mode.
  virtual void configure(std::vector<Stream>& streams) = 0;

  // Makes the next run read the stream from its start. Returns false if that took the positions of all streams.
  virtual bool reset(const std::string& stream) = 0;
  virtual void reset_all() = 0;
  // Whether a run may read the stream without the others, and the others without it.
  [[nodiscard]] virtual bool runs_alone(const Stream& stream) const = 0;

  // `running` names selected streams. It has all or none of those that do not run alone.
  [[nodiscard]] virtual Call begin_run(const std::set<std::string>& running) = 0;
  virtual void read(const Message& message, Listener& listener) = 0;
  // Ends a discovery or a run. `clean` means that the program exited with 0. Returns the failure that its messages show.
  [[nodiscard]] virtual std::optional<Outcome> end(bool clean, Listener& listener) = 0;
};

// Returns the fields as a JSON object. Warns and returns nothing if the record lacks them, so that such records do not share one key.
[[nodiscard]] std::optional<std::string> record_key(const std::string& stream, const KeyFields& fields, JsonValue record,
                                                    Listener& listener);

[[noreturn]] void throw_invalid_message(std::string_view problem);
[[noreturn]] void throw_unsupported_message(std::string_view type, std::string hint);
[[noreturn]] void throw_foreign_state();

}  // namespace sluice::taps
