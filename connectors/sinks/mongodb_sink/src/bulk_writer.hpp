// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <sluice/sink.hpp>

#include "client.hpp"

namespace sluice::mongodb_sink {

// Each action selects by the document's `_id`, so repeating it is harmless.
enum class Action : std::uint8_t {
  kInsert,  // like kReplace, but faster if the document is new
  kReplace,
  kMerge,  // sets the document's fields and keeps the others
  kDelete,
  kDeleteAll,
};

// Sends the operations of one batch as ordered bulk writes, and reports the durable records.
class BulkWriter {
 public:
  BulkWriter(Client& client, WriteResult& result) : client_(client), result_(result) {}

  // The following operations belong to the record at this index.
  void begin_record(std::uint32_t index) { record_ = index; }
  void add(const std::string& collection, Action action, Document document);
  // Delivers the records before the current one. If the server rejects one, delivers those before it and throws RecordError.
  void flush();

 private:
  struct Operation {
    Action action;
    Document document;
    std::uint32_t record;
  };

  Client& client_;
  WriteResult& result_;
  std::uint32_t record_ = 0;
  std::string collection_;
  std::vector<Operation> operations_;
};

void append_operation(const BulkHandle& bulk, Action action, const Document& document);

}  // namespace sluice::mongodb_sink
