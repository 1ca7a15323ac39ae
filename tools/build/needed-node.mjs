/** Import it first: other modules of a build load only on a Node.js that is new enough. */
import neededNode from '../../bin/needed-node.js'

neededNode.refuseOldNode()
