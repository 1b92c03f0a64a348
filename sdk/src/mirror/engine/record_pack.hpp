// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <sluice/record.hpp>

namespace sluice::mirror {

// Appends the record's timestamp, offset, key, payload and headers. Each is a 4-byte little-endian length and the bytes; the headers follow
// their count. The length 0xFFFFFFFF means absent. Queues in users' databases hold this format.
void pack_record(const Record& record, std::string& out);

// A record that points into packed bytes.
class UnpackedRecord {
 public:
  // Reads the first record and removes it from `bytes`. Returns false, and leaves `bytes`, if they end before the record does.
  [[nodiscard]] bool read(std::string_view& bytes);
  void set_payload(std::string_view payload) { abi_.payload = abi_bytes(payload); }
  void remove_header(std::string_view name);
  [[nodiscard]] Record record() const { return Record(abi_); }

 private:
  sluice_record abi_{};
  std::vector<Header> headers_;
};

}  // namespace sluice::mirror
