// SPDX-License-Identifier: Apache-2.0
// Reads bytes from memory as a connector would. The fuzzer uses it too.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "connectors/lib/readers/reader.hpp"

namespace sluice::file_source {

struct Reading final : readers::Consumer {
  std::size_t chunk_bytes = 1 << 20;
  std::size_t batch_records = SIZE_MAX;
  bool restarts = false;  // after each batch, a new reader continues at the position
  std::string name = "data";
  std::vector<std::string> records;
  std::string error;

  void read(std::string_view content, const readers::Options& options) {
    for (readers::Position position; error.empty();) {
      readers::Reader reader(options, name, position);
      try {
        if (read_with(reader, content, readers::resume_offset(position)) == readers::Step::kMore) return;
      } catch (const std::runtime_error& e) {
        error = e.what();
      }
      position = reader.position();
    }
  }

  bool consume(const readers::Record& record) override {
    if (taken_++ == batch_records) {
      taken_ = 0;
      return false;
    }
    records.emplace_back(record.text);
    return true;
  }

 private:
  readers::Step read_with(readers::Reader& reader, std::string_view content, std::size_t start) {
    for (std::size_t at = 0; reader.needs_review(); at += chunk_bytes) reader.review(content.substr(0, start).substr(at, chunk_bytes));
    reader.begin();
    const auto repeat = [&](const auto& step) {
      readers::Step result = step();
      while (result == readers::Step::kFull && !restarts) result = step();
      return result;
    };
    for (std::size_t at = start; at < content.size(); at += chunk_bytes) {
      reader.feed(content.substr(at, chunk_bytes));
      if (const readers::Step step = repeat([&] { return reader.drain(*this); }); step != readers::Step::kMore) return step;
    }
    return repeat([&] { return reader.flush({.end = true, .groups = true}, *this); });
  }

  std::size_t taken_ = 0;
};

}  // namespace sluice::file_source
