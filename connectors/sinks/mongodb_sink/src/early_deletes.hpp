// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "bulk_writer.hpp"

namespace sluice::mongodb_sink {

// Also true if the user may not list the collection's options.
[[nodiscard]] bool may_have_collation(Client& client, const std::string& collection);

// An ordered bulk write starts another command at each change between deletes and other operations. If there are many such changes, this
// sends all deletes, and removes them and the earlier writes of their documents. The rest keep their order, which a unique index may need.
void send_deletes_early(Client& client, const std::string& collection, std::vector<Operation>& operations);

}  // namespace sluice::mongodb_sink
