// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>

#include "sink_settings.hpp"

namespace sluice::s3 {

// Finds out whether the sink may write somewhere, by starting an upload and aborting it. That leaves no object behind.
class WriteAccess {
 public:
  WriteAccess(const SinkSettings& settings, Client& client, Context& context) : settings_(settings), client_(client), context_(context) {}

  // Throws if the sink cannot store its offsets, or the server rejects the object settings. Raises a condition for what is only a risk.
  void check_at_open();
  // For a directory that a record chose. Throws an error of record scope if the server refuses only that directory.
  void check_directory(const std::string& directory);
  // Clears the warning about the data directory.
  void wrote_data();

 private:
  void probe(const std::string& directory, Fields headers);

  const SinkSettings& settings_;
  Client& client_;
  Context& context_;
  std::set<std::string> writable_;
  bool data_in_doubt_ = false;
};

}  // namespace sluice::s3
