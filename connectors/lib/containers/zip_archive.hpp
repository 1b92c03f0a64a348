// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "connectors/lib/containers/workspace.hpp"

struct zip;

namespace sluice::containers {

// The functions throw ContainerError and CancelledError.
class ZipArchive {
 public:
  struct Member {
    std::string name;  // in UTF-8, with slashes between its parts
    std::uint64_t index;
    std::uint64_t size;
    bool is_link;
  };

  // Charges the declared sizes of all members to the workspace, so that a bomb is refused before anything is read.
  ZipArchive(const std::string& path, Workspace& space);

  // Without the directories.
  [[nodiscard]] const std::vector<Member>& members() const { return members_; }
  // Ignores ASCII case, as Office does. Null if there is none.
  [[nodiscard]] const Member* find(const std::string& name) const;
  // Checks the member's size and checksum.
  void read(const Member& member, const std::function<void(std::string_view)>& receive);

 private:
  struct Closer {
    void operator()(zip* archive) const;
  };

  std::stop_token stop_;
  std::unique_ptr<zip, Closer> archive_;
  std::vector<Member> members_;
  std::map<std::string, std::size_t> folded_;
};

}  // namespace sluice::containers
