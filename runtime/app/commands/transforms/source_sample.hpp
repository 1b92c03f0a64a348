// SPDX-License-Identifier: Apache-2.0
// Turns sample input into the records that a job's source would make of it, without its server.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include <boost/json/object.hpp>

#include "runtime/app/commands/transforms/file_sample.hpp"

namespace sluice::app {

class SourceSample {
 public:
  [[nodiscard]] static Result<SourceSample> create(const config::DaemonConfig& daemon, const config::ConnectorConfig& source);

  // Whether the source's input is the content of a file, and not a message.
  [[nodiscard]] bool reads_files() const { return files_ != nullptr; }
  // The origin of content that is not in a file.
  [[nodiscard]] const std::string& usual_path() const { return usual_path_; }
  // Needs reads_files().
  [[nodiscard]] Result<SampleRecords> from_file(const SampleFile& sample, std::size_t limit);
  // Labels and splits a message. An origin that it lacks gets a placeholder, such as "<topic>".
  [[nodiscard]] Result<std::vector<Record>> from_message(Record message) const;

 private:
  [[nodiscard]] std::uint16_t format_of(std::string_view payload) const;

  std::string id_;
  boost::json::object settings_;  // with their defaults
  boost::json::object origin_;    // as the source declares it
  std::string usual_path_;
  std::unique_ptr<SampleFileReader> files_;
};

}  // namespace sluice::app
