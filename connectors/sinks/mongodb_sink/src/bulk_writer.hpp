// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <sluice/sink.hpp>

#include "collections.hpp"
#include "connectors/lib/documents/retry_order.hpp"

namespace sluice::mongodb_sink {

// Repeating an action is harmless, except for kInsertOnly.
enum class Action : std::uint8_t {
  kInsert,  // like kReplace, but faster if the document is new
  kReplace,
  kMerge,  // sets the document's fields and keeps the others, if it exists; a null original is removed
  kDelete,
  kDeleteMany,    // the document is a filter
  kInsertOnly,    // an existing `_id` rejects the record
  kReplaceMatch,  // an upsert; the document is {filter, change}
  kUpdateMatch,   // the same, with update operators as the change
};

struct Operation {
  Action action;
  Document document;
  std::uint32_t record = 0;  // its index in the batch, outside a mirror
};

// Sends the operations of one batch as an ordered bulk write per collection, and reports the durable records.
class BulkWriter {
 public:
  // With `several_collections`, a collection that refuses writes fails only its own records.
  BulkWriter(Client& client, WriteResult& result, documents::RetryOrder& order, bool several_collections)
      : client_(client), result_(result), order_(order), several_collections_(several_collections) {}

  // The following operations belong to the record at this index.
  void begin_record(std::uint32_t index) { record_ = index; }
  // Call it first if the record can replace or delete the document that `match` identifies. Behaves as RetryOrder::admit does.
  [[nodiscard]] bool admit(const Collection& collection, const Document& match, bool merges = false);
  void add(const Collection& collection, Action action, Document document);
  // Delivers the records before the current one. If the server rejects one, delivers those before it and throws RecordError.
  void flush();

 private:
  struct Failure {
    std::uint32_t record;
    Rejection rejection;
  };

  [[nodiscard]] std::optional<Failure> send(const std::string& collection, std::span<const Operation> operations);

  Client& client_;
  WriteResult& result_;
  documents::RetryOrder& order_;
  bool several_collections_;
  std::uint32_t record_ = 0;
  std::map<std::string, std::vector<Operation>> operations_;
  bool is_time_series_ = false;  // operations_ then has one collection
};

void append_operation(const BulkHandle& bulk, Action action, const Document& document);
void append_update_many(const BulkHandle& bulk, const Document& filter, const Document& pipeline);

}  // namespace sluice::mongodb_sink
