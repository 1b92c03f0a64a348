// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "bulk_writer.hpp"

namespace sluice::mongodb_sink {

// An ordered bulk write starts another command at each change between deletes and other operations. If there are many such changes, this
// sends all deletes, and removes them and the earlier writes of their documents. The rest keep their order, which a unique index may need.
void send_deletes_early(Client& client, const std::string& collection, std::vector<Operation>& operations);

}  // namespace sluice::mongodb_sink
