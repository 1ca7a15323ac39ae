/**
 * Exits if Node.js is too old. Import it first, because the other build modules do not load on such
 * a version.
 */
import neededNode from '../../bin/needed-node.js'

neededNode.refuseOldNode()
