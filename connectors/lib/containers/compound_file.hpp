// SPDX-License-Identifier: Apache-2.0
// An OLE compound file: the container of .xls and .doc files, of Thumbs.db, and of an .xlsx file that has a password.
#pragma once

#include <cstdio>
#include <map>
#include <memory>
#include <stop_token>
#include <string>

#include "connectors/lib/containers/gsf_library.hpp"
#include "connectors/lib/containers/workspace.hpp"

namespace sluice::containers {

// The functions throw ContainerError and CancelledError. Names are those of the top level, in lower case.
class CompoundFile {
 public:
  explicit CompoundFile(const std::string& path);

  [[nodiscard]] bool has(const std::string& name) const { return entries_.contains(name); }
  // Appends the stream, which must exist, to `out`. It stops at the first byte that the file lacks, because some writers overstate a size.
  void copy_stream(const std::string& name, ScratchFile& out, const std::stop_token& stop);

 private:
  struct Closer {
    void operator()(std::FILE* file) const { (void)std::fclose(file); }
  };

  GsfSilence silence_;
  std::unique_ptr<std::FILE, Closer> file_;
  GsfHandle root_;
  std::map<std::string, int> entries_;
};

}  // namespace sluice::containers
