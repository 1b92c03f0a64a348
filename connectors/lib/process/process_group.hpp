// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sys/types.h>

#include <map>
#include <optional>
#include <string>
#include <vector>

#include <sluice/os/file_descriptor.hpp>

namespace sluice {

struct ProcessSpec {
  // A file that exists only in memory. The flag and the file's path are appended to the arguments, unless `variable` gets the path.
  struct File {
    std::string flag = {};
    std::string content = {};
    std::string variable = {};
  };
  std::vector<std::string> arguments = {};
  std::vector<File> files = {};
  std::map<std::string, std::string> env = {};  // added to a few harmless variables of this process
  std::string directory = {};
};

// A program and its descendants. They end with this object, and with this process even if it is killed: the group's leader is a shell that
// kills the group when its pipe from this process closes. The shell also holds the files, so their paths work in any descendant.
class ProcessGroup {
 public:
  // Throws ConnectorError if the program cannot start.
  explicit ProcessGroup(const ProcessSpec& spec);

  // Both pipes are non-blocking.
  [[nodiscard]] FileDescriptor& output() { return output_; }
  [[nodiscard]] FileDescriptor& errors() { return errors_; }
  // The program's wait status once it has ended.
  [[nodiscard]] std::optional<int> status() { return members_.reap(); }
  // The start of a file, which the program may have rewritten.
  [[nodiscard]] std::string read_file(std::size_t index) const;

 private:
  // A member, so that a constructor that throws ends the processes too.
  struct Members {
    Members() = default;
    Members(const Members&) = delete;
    Members& operator=(const Members&) = delete;
    ~Members();
    std::optional<int> reap();

    pid_t leader = 0;
    pid_t program = 0;
    std::optional<int> status;
  };

  std::vector<FileDescriptor> files_;
  FileDescriptor lifeline_;
  FileDescriptor output_;
  FileDescriptor errors_;
  Members members_;
};

}  // namespace sluice
